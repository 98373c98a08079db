using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>What a salvage knows of a key that it cannot vouch for.</summary>
internal enum KeyLoss : byte
{
    /// <summary>The key existed, and is not in the backup.</summary>
    Lost,

    /// <summary>The key is not in the backup, and may have existed.</summary>
    MayBeLost,

    /// <summary>The key is in the backup. A later write of it may be missing, or its last write depended on such a key.</summary>
    MayBeOld,
}

/// <summary>The keys that a salvage cannot vouch for. It follows them through the entries behind the checkpoint.</summary>
internal sealed class LostKeys
{
    private readonly SortedDictionary<byte[], KeyLoss> _keys = new(KeyOrder);

    public static IComparer<byte[]> KeyOrder { get; } = Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));

    /// <summary>In order of key.</summary>
    public IEnumerable<KeyValuePair<byte[], KeyLoss>> All => _keys;

    /// <summary>The files of pages that are missing or damaged.</summary>
    public SortedSet<string> DamagedPages { get; } = new(StringComparer.Ordinal);

    /// <summary>Versions in pages whose summary is gone. The names of their keys went with it, so any key that is absent may be one of them.</summary>
    public long UnnamedVersions { get; set; }

    /// <summary>The backup has no history before this revision; 0: it has all that the node had.</summary>
    public long HistoryFrom { get; set; }

    public void Add(ReadOnlySpan<byte> key, KeyLoss loss) => _keys[key.ToArray()] = loss;

    public bool MayBeOld(byte[] key) => _keys.TryGetValue(key, out KeyLoss loss) && loss == KeyLoss.MayBeOld;

    /// <summary>
    /// Applies the next entry. A command that reads a lost key is left out, because its outcome here could be one that never happened. The keys that it may have
    /// written are in doubt from then on, and so are those of a command that reads a key in doubt. Any other write makes its keys certain.
    /// </summary>
    public void Apply(Applier applier, StoreEngine store, Entry entry)
    {
        CommandKeys? command = _keys.Count > 0 || UnnamedVersions > 0 ? CommandKeys.Of(entry) : null;
        KeyLoss[] read = [.. (command?.Read ?? []).SelectMany(LossesIn)];
        bool isInDoubt = read.Length > 0 || (UnnamedVersions > 0 && command?.Read.Exists(keys => !keys.IsSingleKey || store.Keys.Live.Find(keys.Start.Span) is null) == true);
        byte[][] inDoubt = isInDoubt ? [.. command!.Written.SelectMany(keys => KeysIn(keys, store))] : [];
        _ = applier.Apply(read.Contains(KeyLoss.Lost) ? command!.WithoutEffect(entry) : entry, out _);
        if (_keys.Count > 0) ForgetChanged(store.Keys.Changes, entry);
        foreach (byte[] key in inDoubt)
        {
            if (store.Keys.Live.Find(key) is not null) _keys[key] = KeyLoss.MayBeOld;
            else _keys.TryAdd(key, KeyLoss.MayBeLost);
        }
    }

    private static IEnumerable<byte[]> KeysIn(KeyRange keys, StoreEngine store) =>
        keys.IsSingleKey ? [keys.Start.ToArray()] : TreeReader.Range(store.Keys.Live.Present, keys).Select(static record => record.Key.ToArray());

    private IEnumerable<KeyLoss> LossesIn(KeyRange keys) => keys.IsSingleKey
        ? _keys.TryGetValue(keys.Start.ToArray(), out KeyLoss loss) ? [loss] : []
        : _keys.Where(pair => keys.Contains(pair.Key)).Select(static pair => pair.Value).Distinct();

    /// <summary>The end of a lease makes no key certain, because the write that is missing may have given the key another lease.</summary>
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
