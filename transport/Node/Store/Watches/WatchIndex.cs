using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Store;

/// <summary>
/// Finds the watches that match a change. Each watched range is stored under the hash of the prefix that all its keys share: "a/" for the prefix "a/", and "k"
/// for the keys from "k1" to "k5". Only a changed key's own prefixes are looked up, so the lookup rarely touches a range that does not contain the key. Not
/// thread-safe.
/// </summary>
internal sealed class WatchIndex
{
    /// <summary>Limits the hashing work for one key. Ranges that share a longer prefix are distinguished by their tree.</summary>
    private const int PrefixBytesMax = 256;

    /// <summary>The trees compare whole keys, so prefixes with the same hash may share one.</summary>
    private readonly Dictionary<int, IntervalTree> _treesByPrefixHash = [];
    private readonly int[] _groupsByPrefixLength = new int[PrefixBytesMax + 1];
    private readonly List<WatchGroup> _matching = [];
    private readonly List<WatchGroup> _changedGroups = [];

    public void Add(OpenWatch watch)
    {
        KeyRange interval = IntervalOf(watch);
        ReadOnlySpan<byte> prefix = SharedPrefixOf(interval);
        IntervalTree tree = CollectionsMarshal.GetValueRefOrAddDefault(_treesByPrefixHash, HashOf(prefix), out _) ??= new IntervalTree();
        if (tree.Find(interval) is not { } group)
        {
            group = new WatchGroup(interval);
            tree.Add(group);
            _groupsByPrefixLength[prefix.Length]++;
        }

        group.Watches.Add(watch);
    }

    public void Remove(OpenWatch watch)
    {
        KeyRange interval = IntervalOf(watch);
        ReadOnlySpan<byte> prefix = SharedPrefixOf(interval);
        int hash = HashOf(prefix);
        if (!_treesByPrefixHash.TryGetValue(hash, out IntervalTree? tree) || tree.Find(interval) is not { } group) return;
        if (!group.Watches.Remove(watch) || group.Watches.Count > 0) return;
        tree.Remove(interval);
        _groupsByPrefixLength[prefix.Length]--;
        if (tree.IsEmpty) _treesByPrefixHash.Remove(hash);
    }

    /// <summary>Notifies each watch of the changes that it matches, starting at a revision.</summary>
    public void Dispatch(ChangeList changes, long fromRevision)
    {
        for (int position = changes.PositionOf(fromRevision); position < changes.Count; position++)
        {
            Row record = changes[position].Record;
            Collect(record.KeyBytes, _matching);
            foreach (WatchGroup group in _matching)
            {
                if (group.RecordChange(record.ModifyRevision, record.IsTombstone)) _changedGroups.Add(group);
            }

            _matching.Clear();
        }

        foreach (WatchGroup group in _changedGroups) group.Notify();
        _changedGroups.Clear();
    }

    /// <summary>Adds the groups that watch a key. A group is added twice if two prefixes of the key have the same hash.</summary>
    public void Collect(ReadOnlySpan<byte> key, List<WatchGroup> output)
    {
        var hash = default(HashCode);
        for (int length = 0; length <= Math.Min(key.Length, PrefixBytesMax); length++)
        {
            if (length > 0) hash.Add(key[length - 1]);
            if (_groupsByPrefixLength[length] > 0 && _treesByPrefixHash.TryGetValue(Finish(hash), out IntervalTree? tree)) tree.Collect(key, output);
        }
    }

    /// <summary>A single key is the interval up to its successor, which is the key followed by a zero.</summary>
    private static KeyRange IntervalOf(OpenWatch watch)
    {
        KeyRange keys = watch.Request.Keys;
        return keys.IsSingleKey ? KeyRange.Between(keys.Start, (byte[])[.. keys.Start.Span, 0]) : keys;
    }

    private static ReadOnlySpan<byte> SharedPrefixOf(KeyRange interval)
    {
        ReadOnlySpan<byte> start = interval.Start.Span, end = interval.End.Span;
        int length = start.CommonPrefixLength(end);

        // The end is exclusive, so all keys from "ab" up to "ac" begin with "ab".
        if (length < start.Length && length == end.Length - 1 && end[length] == start[length] + 1) length++;
        return start[..Math.Min(length, PrefixBytesMax)];
    }

    private static int HashOf(ReadOnlySpan<byte> prefix)
    {
        var hash = default(HashCode);
        foreach (byte next in prefix) hash.Add(next);
        return Finish(hash);
    }

    /// <summary>Works on a copy, because a <see cref="HashCode"/> must not be used again after it has given its result.</summary>
    private static int Finish(HashCode hash) => hash.ToHashCode();
}
