using System.Globalization;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a node which starts with a partial snapshot resumes the transfer after the last complete chunk that matches some node's file.</summary>
internal sealed class ResumeChecker
{
    private const int HeaderBytes = 36;
    private const int ChunkHeaderBytes = 12;

    private readonly NodeId _node;
    private readonly byte[] _part = [];
    private string? _name;

    /// <param name="node">The receiver.</param>
    /// <param name="disk">The receiver's disk, before the process has touched it.</param>
    public ResumeChecker(NodeId node, SimulatedDisk disk)
    {
        _node = node;
        if (disk.Shown().Where(name => name.EndsWith(".part", StringComparison.Ordinal)).ToArray() is [var only]) (_name, _part) = (only, disk.Peek(only));
    }

    /// <param name="result">
    /// A snapshot result. Only the first result about a snapshot that the node receives or saves is checked, because another snapshot replaces the partial
    /// file.
    /// </param>
    /// <param name="disks">The disks of all nodes.</param>
    public void OnResult(SnapshotResult result, IEnumerable<SimulatedDisk> disks)
    {
        if (result is not (SnapshotResult.Stored or SnapshotResult.Saved or SnapshotResult.Received or SnapshotResult.NotAgreed)) return;
        if (_name is not { } name) return;
        _name = null;
        if (result is not SnapshotResult.Stored { IsFull: false, Snapshot: var snapshot } stored) return;
        string stem = string.Create(CultureInfo.InvariantCulture, $"snapshot-{snapshot.Last.Index:x16}-{snapshot.Last.Term:x16}");
        if (name != string.Create(CultureInfo.InvariantCulture, $"{stem}-{snapshot.Bytes:x16}-{snapshot.Checksum:x8}.part")) return;
        string file = $"{stem}.snap";
        long sound = disks.Where(disk => disk.Shown().Contains(file) && disk.FlipsOf(file).Count == 0)
            .Select(disk => EndOfChunks(_part.AsSpan().CommonPrefixLength(disk.Peek(file)))).DefaultIfEmpty().Max();
        if (stored.NextOffset < sound)
            throw new ViolationException($"COST {_node} has started with {sound} intact bytes of {snapshot}, but asks for them again from {stored.NextOffset}");
    }

    private long EndOfChunks(int length)
    {
        long end = length < HeaderBytes ? 0 : HeaderBytes;
        while (end > 0 && end + ChunkHeaderBytes <= length && end + ChunkHeaderBytes + BitConverter.ToUInt32(_part, (int)end) is var next && next <= length)
            end = next;
        return end;
    }
}
