using System.Globalization;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Remembers the contents of snapshots before they were corrupted on a disk. A node writes the same bytes for the same entries, so a node that sends different
/// bytes under that name is sending corrupted data (Y4). Data that was verified before the corruption may still be sent, but a node that restarts the
/// transfer from the first chunk must verify the file again.
/// </summary>
internal sealed class CorruptedSnapshotChecker
{
    /// <summary>
    /// The number of times that the first chunk may be sent before the sender must have verified the file again. Reads of that chunk that began before
    /// the corruption, for other peers, may still be in flight.
    /// </summary>
    private const int FirstChunkSendsMax = 3;

    private readonly Dictionary<(NodeId Node, string File), byte[]> _originalContents = [];
    private readonly Dictionary<(NodeId Node, string File), int> _firstChunkSends = [];
    private readonly HashSet<(NodeId Node, string File)> _offered = [];
    private readonly HashSet<string> _corruptedFiles = [];

    /// <summary>Returns true if the snapshot that ends at <paramref name="last"/> has been corrupted on any disk, even as a partial file.</summary>
    public bool WasCorrupted(LogPosition last) => _corruptedFiles.Any(file => file.StartsWith(FileOf(last)[..^".snap".Length], StringComparison.Ordinal));

    /// <summary>Records the contents of a snapshot file that is about to be corrupted.</summary>
    public void OnCorrupting(NodeId node, string file, byte[] content)
    {
        _corruptedFiles.Add(file);
        if (!file.EndsWith(".snap", StringComparison.Ordinal)) return;
        _originalContents.TryAdd((node, file), content);

        // If the snapshot has not been offered to any peer yet, no part of it has been verified.
        _firstChunkSends[(node, file)] = _offered.Contains((node, file)) ? 0 : FirstChunkSendsMax + 1;
    }

    /// <summary>Checks a snapshot chunk that a node sends.</summary>
    public void CheckChunk(NodeId node, in SnapshotChunk chunk, ReadOnlySpan<byte> bytes)
    {
        string file = FileOf(chunk.Snapshot.Last);
        _offered.Add((node, file));
        if (!_originalContents.TryGetValue((node, file), out byte[]? sound) || sound.Length != chunk.Snapshot.Bytes) return;
        int begun = _firstChunkSends.GetValueOrDefault((node, file));
        if (chunk.Offset == 0) _firstChunkSends[(node, file)] = ++begun;
        if (begun > FirstChunkSendsMax && !bytes.SequenceEqual(sound.AsSpan((int)chunk.Offset, bytes.Length)))
            throw new ViolationException($"SCRUB {node} sends {bytes.Length} bytes of {file} at {chunk.Offset} that differ from what was written");
    }

    /// <summary>
    /// Checks a node that has scrubbed a piece of its snapshots, and may have found the newest one corrupted. The log depends on that snapshot, so it must be
    /// kept until there is another one (Y4).
    /// </summary>
    /// <param name="node">The node that scrubbed its snapshots.</param>
    /// <param name="before">The files before the scrub step.</param>
    /// <param name="after">The files after the scrub step.</param>
    public static void CheckAfterScrub(NodeId node, IEnumerable<string> before, IEnumerable<string> after)
    {
        string? newest = before.Where(file => file.EndsWith(".snap", StringComparison.Ordinal)).Max(StringComparer.Ordinal);
        if (newest is not null && !after.Contains(newest, StringComparer.Ordinal))
            throw new ViolationException($"SCRUB {node} removes {newest}, which its log depends on, and has no other snapshot");
    }

    private static string FileOf(LogPosition last) => string.Create(CultureInfo.InvariantCulture, $"snapshot-{last.Index:x16}-{last.Term:x16}.snap");
}
