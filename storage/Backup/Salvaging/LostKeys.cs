using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;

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

    public static IComparer<byte[]> KeyOrder { get; } = Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));

    /// <summary>The keys, in key order.</summary>
    public IEnumerable<KeyValuePair<byte[], KeyLoss>> All => _keys;

    /// <summary>The names of the page files that are missing or corrupted.</summary>
    public SortedSet<string> CorruptedPages { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of versions in pages whose summary is lost. Their key names are lost too, so any absent key may be one of them.</summary>
    public long UnnamedVersions { get; set; }

    /// <summary>The revision before which the backup has no history, or 0 if it has all the history that the node had.</summary>
    public long HistoryFrom { get; set; }

    public void Add(ReadOnlySpan<byte> key, KeyLoss loss) => _keys[key.ToArray()] = loss;

    public bool MayBeOld(byte[] key) => _keys.TryGetValue(key, out KeyLoss loss) && loss == KeyLoss.MayBeOld;

    /// <summary>
    /// Applies the next entry. A command that reads a lost key is skipped, because its outcome here could be one that never happened. The keys that it may have
    /// written are uncertain from then on, and so are those of a command that reads an uncertain key. Any other write makes its keys certain.
    /// </summary>
    public void Apply(Applier applier, StoreEngine store, Entry entry)
    {
        CommandKeys? command = _keys.Count > 0 || UnnamedVersions > 0 ? CommandKeys.Of(entry) : null;
        KeyLoss[] read = [.. (command?.Read ?? []).SelectMany(LossesIn)];
        bool isUncertain = read.Length > 0
            || (UnnamedVersions > 0 && command?.Read.Exists(keys => !keys.IsSingleKey || store.Keys.Live.Find(keys.Start.Span) is null) == true);
        byte[][] uncertainKeys = isUncertain ? [.. command!.Written.SelectMany(keys => KeysIn(keys, store))] : [];
        _ = applier.Apply(read.Contains(KeyLoss.Lost) ? command!.WithoutEffect(entry) : entry, out _);
        if (_keys.Count > 0) ForgetChanged(store.Keys.Changes, entry);
        foreach (byte[] key in uncertainKeys)
        {
            if (store.Keys.Live.Find(key) is not null) _keys[key] = KeyLoss.MayBeOld;
            else _keys.TryAdd(key, KeyLoss.MayBeLost);
        }
    }

    private static IEnumerable<byte[]> KeysIn(KeyRange keys, StoreEngine store) =>
        keys.IsSingleKey ? [keys.Start.ToArray()] : TreeReader.Range(store.Keys.Live.Current, keys).Select(static record => record.Key.ToArray());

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
            if (_keys.ContainsKey(key) && CommandKeys.EndsLeases(entry)) _keys[key] = KeyLoss.MayBeLost;
            else _keys.Remove(key);
        }
    }
}
