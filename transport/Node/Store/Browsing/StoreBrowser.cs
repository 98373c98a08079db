using System.Globalization;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;

namespace DEngine.Store.Browsing;

/// <summary>
/// Lists the contents of one published state for the web UI. A list omits what the caller may not read, and is short however large the store and its values
/// are.
/// </summary>
/// <param name="root">The state.</param>
/// <param name="permissions">The caller's permissions.</param>
/// <param name="intervals">The key ranges that the permissions allow the caller to read, ordered by their starts. They may overlap.</param>
/// <param name="branch">The branch ID of the lineage, on which fencing tokens depend.</param>
internal sealed class StoreBrowser(PublishedRoot root, UserPermissions permissions, KeyInterval[] intervals, ulong branch)
{
    private const int RowsMax = 50;
    private const int VersionsMax = 10;
    private const int LeaseKeysMax = 3;
    private const int PreviewBytes = 120;
    private const int ValueBytes = 16 << 10;

    private static readonly Comparer<ReadOnlyMemory<byte>> KeyOrder =
        Comparer<ReadOnlyMemory<byte>>.Create(static (left, right) => left.Span.SequenceCompareTo(right.Span));

    /// <summary>Lists the keys with a prefix. Keys that have a slash after the prefix are grouped into folders.</summary>
    public Listing<KeyRow> Keys(byte[] prefix, byte[] from) => TakePage(KeysAndFolders(prefix, from), RowsMax);

    /// <summary>Lists the changes of a key that are still in the history, from a revision backward.</summary>
    public Listing<VersionRow> History(byte[] key, long from) =>
        TakePage(VersionsOf(key).SkipWhile(record => record.ModifyRevision > from).Select(record => Describe(record, ValueBytes)), VersionsMax);

    public Listing<LeaseRow> Leases(long from)
    {
        bool seesAll = permissions.MayRead(KeyRange.All);
        return TakePage(root.Leases.From(from).Where(lease => seesAll || ReadableKeysOf(lease).Any()).Select(lease =>
        {
            LeaseInfo times = lease.ToInfo(root.Header.Clock);
            int count = seesAll ? lease.Keys.Count : ReadableKeysOf(lease).Count();
            return new LeaseRow(TextOf(lease.Id), times.Remaining.TotalSeconds,
                times.TimeToLive.TotalSeconds, count, [.. ReadableKeysOf(lease).Take(LeaseKeysMax)]);
        }), RowsMax);
    }

    /// <summary>
    /// Lists the locks. The store has no concept of a lock, so they are recognized by the form of their keys (<see cref="LockQueue"/>), which requires scanning
    /// all leases.
    /// </summary>
    public Listing<LockRow> Locks(byte[] from)
    {
        SortedList<ReadOnlyMemory<byte>, List<LockQueueEntry>> first = new(KeyOrder);
        foreach (LockQueueEntry place in Contenders().Where(found => KeyOrder.Compare(found.Name, from) >= 0))
        {
            if (first.TryGetValue(place.Name, out List<LockQueueEntry>? queue)) queue.Add(place);
            else first.Add(place.Name, [place]);
            if (first.Count > RowsMax + 1) first.RemoveAt(RowsMax + 1);
        }

        return TakePage(first.Select(queue =>
        {
            LockQueueEntry[] places = [.. queue.Value.OrderBy(static place => place.Record.CreateRevision)];
            (Row holder, int waiting) = (places[0].Record, LockQueueEntry.WaitingIn(places));
            LeaseInfo times = root.Leases.Find(holder.Lease)!.ToInfo(root.Header.Clock);
            long token = FencingTokens.Of(branch, holder.CreateRevision);
            return new LockRow(queue.Key, RowOf(holder), token, times.Remaining.TotalSeconds, times.TimeToLive.TotalSeconds, waiting);
        }), RowsMax);
    }

    private static Listing<TRow> TakePage<TRow>(IEnumerable<TRow> rows, int max)
        where TRow : class
    {
        TRow[] found = [.. rows.Take(max + 1)];
        return found.Length > max ? new(found[..max], found[max]) : new(found, null);
    }

    private static string TextOf(long lease) => lease.ToString(CultureInfo.InvariantCulture);

    private static ReadOnlyMemory<byte> Later(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => KeyOrder.Compare(one, other) > 0 ? one : other;

    /// <summary>Each row is one search of the tree, so a folder of a million keys costs as much as one key.</summary>
    private IEnumerable<KeyRow> KeysAndFolders(byte[] prefix, byte[] from)
    {
        ReadOnlyMemory<byte> next = Later(prefix, from);
        foreach (KeyRange readable in intervals.Select(static keys => KeyRange.Between(keys.Start, keys.End)))
        {
            while (TreeReader.Range(root.Tree, KeyRange.From(Later(next, readable.Start)), descending: false).FirstOrDefault() is { Address: > 0 } record
                && readable.Contains(record.KeyBytes) && record.KeyBytes.StartsWith(prefix))
            {
                int slash = record.KeyBytes[prefix.Length..].IndexOf((byte)'/');
                KeyRow row = slash < 0 ? RowOf(record) : new(record.Key[..(prefix.Length + slash + 1)].ToArray(), null);
                next = slash < 0 ? (byte[])[.. record.KeyBytes, 0] : KeyRange.Prefix(row.Key).End;
                yield return row;
            }
        }
    }

    private IEnumerable<Row> VersionsOf(byte[] key)
    {
        Row? version = permissions.MayRead(key.AsSpan()) ? TreeReader.Find(root.Tree, key) ?? TreeReader.Find(root.Deleted, key) : null;
        for (; version is { } record; version = root.PreviousOf(record))
        {
            yield return record;

            // Versions that a compaction has discarded may still be linked for a while.
            if (record.ModifyRevision <= root.Header.CompactRevision) break;
        }
    }

    private IEnumerable<LockQueueEntry> Contenders()
    {
        foreach (LeaseRecord lease in root.Leases.Where(static lease => !lease.IsImplicit))
        {
            byte[] ending = new LockQueue(name: ""u8).KeyOf(lease.Id);
            foreach (byte[] key in lease.Keys.Where(key => key.AsSpan().EndsWith(ending)))
            {
                if (!permissions.MayRead(key.AsSpan()) || TreeReader.Find(root.Tree, key) is not { } record) continue;

                // The caller must be allowed to read the whole queue, because only the whole queue shows which key holds the lock.
                var place = LockQueueEntry.Of(key.AsMemory(..^ending.Length), record);
                if (permissions.MayRead(new LockQueue(place.Name.Span).Keys)) yield return place;
            }
        }
    }

    private IEnumerable<byte[]> ReadableKeysOf(LeaseRecord lease) => lease.Keys.Where(key => permissions.MayRead(key.AsSpan()));

    /// <summary>Returns the row for a key, with a preview of its value. A long value may be on disk, and is not loaded for a preview.</summary>
    private KeyRow RowOf(Row record) => new(record.Key.ToArray(), Describe(record, record.ValueLength > ValueBytes ? 0 : PreviewBytes));

    private VersionRow Describe(Row record, int bytesMax)
    {
        long bytes = record.ValueLength;
        int shown = (int)Math.Min(bytes, bytesMax);
        return new(record.ModifyRevision, record.Version, record.Lease == 0 ? null : TextOf(record.Lease), bytes, shown == 0
            ? default
            : root.Values.Load(record)[..shown].ToArray());
    }
}
