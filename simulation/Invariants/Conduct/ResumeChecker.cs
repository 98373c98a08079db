using System.Globalization;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A node that starts with a part of a snapshot goes on behind the last whole chunk of it that is as some node's file has it.</summary>
internal sealed class ResumeChecker
{
    private const int HeaderBytes = 36;
    private const int ChunkHeaderBytes = 12;

    private readonly NodeId _node;
    private readonly byte[] _part = [];
    private string? _name;

    /// <param name="node">The receiver.</param>
    /// <param name="disk">Its disk, before the process has touched it.</param>
    public ResumeChecker(NodeId node, SimulatedDisk disk)
    {
        _node = node;
        if (disk.Shown().Where(name => name.EndsWith(".part", StringComparison.Ordinal)).ToArray() is [var only]) (_name, _part) = (only, disk.Peek(only));
    }

    /// <param name="result">Only the first one about what the node receives or saves is judged: another snapshot takes the place of the part.</param>
    /// <param name="disks">Of all nodes.</param>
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
            throw new ViolationException($"COST {_node} has started with {sound} sound bytes of {snapshot}, and asks for them again from {stored.NextOffset}");
    }

    private long EndOfChunks(int length)
    {
        long end = length < HeaderBytes ? 0 : HeaderBytes;
        while (end > 0 && end + ChunkHeaderBytes <= length && end + ChunkHeaderBytes + BitConverter.ToUInt32(_part, (int)end) is var next && next <= length)
            end = next;
        return end;
    }
}
