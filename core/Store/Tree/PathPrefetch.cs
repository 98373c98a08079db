using System.Runtime.CompilerServices;
using DEngine.Core.Log;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Prefetches the memory that the next entries will change. A single descent waits for memory at each level, whereas several interleaved descents share each
/// wait. Nothing is modified, so an entry that is misparsed only wastes time.
/// </summary>
internal static class PathPrefetch
{
    public const int EntriesMax = 16;

    /// <summary>The minimum number of entries for a prefetch. With fewer, the additional descent costs more than it saves.</summary>
    private const int EntriesMin = 4;

    public static void Run(TreeNode root, SlabTable rows, RaftLog log, long first, long last)
    {
        if (!Prefetch.IsSupported || last - first + 1 < EntriesMin || root is LeafNode) return;
        var all = default(Descents);
        int count = 0;
        for (long index = first; index <= last && index < first + EntriesMax; index++)
        {
            if (KeyIn(log[index].Payload) is { IsEmpty: false } key) all[count++] = (key, root);
        }

        // All leaves are at the same depth.
        Span<(ReadOnlyMemory<byte> Key, TreeNode Node)> descents = all[..count];
        while (descents is [(_, BranchNode), ..])
        {
            foreach (ref (ReadOnlyMemory<byte> Key, TreeNode Node) descent in descents) descent.Node = ((BranchNode)descent.Node).Descend(descent.Key.Span);
        }

        Span<long> addresses = stackalloc long[EntriesMax];
        int found = 0;
        foreach ((ReadOnlyMemory<byte> key, TreeNode leaf) in descents)
        {
            if (((LeafNode)leaf).Guess(key.Span) is > 0 and var address) addresses[found++] = address;
        }

        rows.Prefetch(addresses[..found]);
    }

    private static ReadOnlyMemory<byte> KeyIn(ReadOnlyMemory<byte> payload)
    {
        if (payload.Length <= SessionEnvelope.HeaderSize) return default;
        ReadOnlySpan<byte> whole = payload.Span, command = whole[SessionEnvelope.HeaderSize..];
        CallerMark.Take(ref command);
        return KeyValueCommand.TryRead(command, out KeyValueCommand read) && whole.Overlaps(read.Key, out int start)
            ? payload.Slice(start, read.Key.Length)
            : default;
    }

    [InlineArray(EntriesMax)]
    private struct Descents
    {
        private (ReadOnlyMemory<byte> Key, TreeNode Node) _first;
    }
}
