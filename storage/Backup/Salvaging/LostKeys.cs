using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>What a salvage knows about a key whose value it cannot guarantee.</summary>
internal enum KeyLoss : byte
{
    /// <summary>The key existed, and is not in the backup.</summary>
    Lost,

    /// <summary>The key is not in the backup, and may have existed.</summary>
    MayBeLost,

    /// <summary>The key is in the backup, but a later write to it may be missing, or its last write depended on an uncertain key.</summary>
    MayBeOld,
}

/// <summary>Tracks the keys whose values a salvage cannot guarantee, through the entries after the checkpoint.</summary>
internal sealed class LostKeys
{
    private readonly SortedDictionary<byte[], KeyLoss> _keys = new(KeyOrder);

    /// <summary>The keys that were put while they were uncertain. Their values are right, but their versions and creation revisions may not be.</summary>
    private readonly SortedSet<byte[]> _recounted = new(KeyOrder);

    /// <summary>An upper bound on the bytes of keys and values that the node's store had, and that this one lacks.</summary>
    private long _missingBytesMax;

    public static IComparer<byte[]> KeyOrder { get; } = Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));

    /// <summary>The keys, in key order.</summary>
    public IEnumerable<KeyValuePair<byte[], KeyLoss>> All => _keys;

    /// <summary>The names of the page files that are missing or corrupted.</summary>
    public SortedSet<string> CorruptedPages { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of versions in pages whose summary is lost. Their key names are lost too, so any absent key may be one of them.</summary>
    public long UnnamedVersions { get; set; }

    /// <summary>The revision before which the backup has no history, or 0 if it has all the history that the node had.</summary>
    public long HistoryFrom { get; set; }

    /// <summary>The oldest revision that the node could read, which may be before <see cref="HistoryFrom"/>.</summary>
    public long CompactRevision { get; set; }

    public void AddCorruptedPage(PageHead page)
    {
        if (CorruptedPages.Add(PageName.Of(page.Number))) _missingBytesMax += page.SummaryOffset + page.SummaryLength;
    }

    public void Add(ReadOnlySpan<byte> key, KeyLoss loss) => _keys[key.ToArray()] = loss;

    public bool MayBeOld(byte[] key) => _keys.TryGetValue(key, out KeyLoss loss) && loss == KeyLoss.MayBeOld;

    /// <summary>
    /// Applies the next entry. A command that reads a lost key is skipped, because its outcome here could be one that never happened. The keys that it may have
    /// written are uncertain from then on, and so are those of a command that depends on anything else uncertain. Any other write makes its keys certain.
    /// </summary>
    public void Apply(Applier applier, StoreEngine store, Entry entry)
    {
        if (CorruptedPages.Count == 0)
        {
            ApplyAsWithHistory(applier, store, entry);
            return;
        }

        CommandKeys? command = CommandKeys.Of(entry);
        KeyLoss[] read = [.. (command?.Read ?? []).SelectMany(LossesIn)];
        bool isUncertain = command is not null && (read.Length > 0 || MayHaveOtherOutcome(command, store, entry.Payload.Length));
        byte[][] uncertainKeys = isUncertain ? [.. command!.Written.SelectMany(keys => KeysIn(keys, store))] : [];
        long bytesBefore = store.Keys.LiveBytes;
        ApplyAsWithHistory(applier, store, read.Contains(KeyLoss.Lost) ? command!.WithoutEffect(entry) : entry);
        if (isUncertain || CommandKeys.EndsLeases(entry)) _missingBytesMax += entry.Payload.Length + Math.Max(0, bytesBefore - store.Keys.LiveBytes);
        ForgetChanged(store.Keys.Changes, entry);
        foreach (byte[] key in uncertainKeys)
        {
            if (store.Keys.Live.Find(key) is not null) _keys[key] = KeyLoss.MayBeOld;
            else _keys.TryAdd(key, KeyLoss.MayBeLost);
        }
    }

    private static IEnumerable<byte[]> KeysIn(KeyRange keys, StoreEngine store) =>
        keys.IsSingleKey ? [keys.Start.ToArray()] : TreeReader.Range(store.Keys.Live.Current, keys).Select(static record => record.Key.ToArray());

    /// <summary>
    /// Applies an entry under the node's compact revision. Otherwise, a transaction that reads the omitted history would be rejected, and its writes lost.
    /// Applying a transaction does not perform its reads.
    /// </summary>
    private void ApplyAsWithHistory(Applier applier, StoreEngine store, Entry entry)
    {
        bool lacksHistory = CompactRevision < HistoryFrom;
        if (lacksHistory) store.Restore(store.Header with { CompactRevision = CompactRevision });
        _ = applier.Apply(entry, out _);
        CompactRevision = store.Header.CompactRevision;
        if (CompactRevision < HistoryFrom) store.Restore(store.Header with { CompactRevision = HistoryFrom });
    }

    /// <summary>
    /// Returns whether the losses may have changed the outcome of a command that reads no listed key. They also affect the store's size, the revision to which
    /// a compaction is limited, and the lease of a key with a time to live, which ends with that key.
    /// </summary>
    private bool MayHaveOtherOutcome(CommandKeys command, StoreEngine store, int bytes) => command.ReadsHistory
        || (UnnamedVersions > 0 && command.Read.Exists(keys => !keys.IsSingleKey || store.Keys.Live.Find(keys.Start.Span) is null))
        || command.Counted.Exists(keys => keys.IsSingleKey ? _recounted.Contains(keys.Start.ToArray()) : _recounted.Any(key => keys.Contains(key)))
        || command.Leases.Exists(lease => store.Leases.Find(lease) is not { IsImplicit: false })
        || (command.Puts && store.Header.QuotaBytes is > 0 and var quota && store.Keys.LiveBytes + _missingBytesMax + bytes > quota);

    private IEnumerable<KeyLoss> LossesIn(KeyRange keys) => keys.IsSingleKey
        ? _keys.TryGetValue(keys.Start.ToArray(), out KeyLoss loss) ? [loss] : []
        : _keys.Where(pair => keys.Contains(pair.Key)).Select(static pair => pair.Value).Distinct();

    /// <summary>
    /// Stops tracking the keys that an entry has changed. The end of a lease does not make a key certain, because the missing write may have given the key
    /// another lease.
    /// </summary>
    private void ForgetChanged(ChangeList changes, Entry entry)
    {
        for (int at = changes.Count - 1; at >= 0 && changes[at].Revision == entry.Index; at--)
        {
            byte[] key = changes[at].Record.Key.ToArray();
            if (changes[at].Record.IsTombstone) _recounted.Remove(key);
            else if (_keys.ContainsKey(key) || (UnnamedVersions > 0 && changes[at].Record.Facts.Version == 1)) _recounted.Add(key);
            if (_keys.ContainsKey(key) && CommandKeys.EndsLeases(entry)) _keys[key] = KeyLoss.MayBeLost;
            else _keys.Remove(key);
        }
    }
}
