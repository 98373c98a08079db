using System.Collections.Concurrent;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The values of one state that its pages no longer have, and those of them that a peer has given back, until their page is written again. Any thread.</summary>
internal sealed class LostValues
{
    private readonly ConcurrentDictionary<long, (KeyValueRecord Record, Page Page)> _lost = new(), _mended = new();

    /// <summary>Spares a sound state the look into the tables.</summary>
    private volatile bool _wasUsed;

    public string? Damage => _wasUsed ? _lost.Select(static lost => lost.Value.Page.Damage).FirstOrDefault() : null;

    /// <summary>Those that are not mended.</summary>
    public IEnumerable<KeyValueRecord> Records => _lost.Select(static lost => lost.Value.Record);

    public int Count => _lost.Count;

    public long MendedBytes => _mended.Sum(static mended => Page.BytesOf(mended.Value.Record));

    public void Add(KeyValueRecord record, Page page)
    {
        _lost[record.Address] = (record, page);
        _wasUsed = true;
    }

    /// <summary>The version could be read after all, or has died.</summary>
    public void Remove(KeyValueRecord record)
    {
        if (_wasUsed) _lost.TryRemove(record.Address, out _);
    }

    /// <param name="record">One of <see cref="Records"/>, of this state or of one that it has replaced.</param>
    /// <param name="value">Comes to the record's digest.</param>
    /// <returns>False: it is not lost.</returns>
    public bool TryMend(KeyValueRecord record, ReadOnlySpan<byte> value)
    {
        if (!_lost.TryGetValue(record.Address, out (KeyValueRecord Record, Page Page) lost) || !SameVersion.Instance.Equals(lost.Record, record)) return false;
        _mended[record.Address] = (lost.Record.CopyWith([.. record.KeyBytes, .. value]), lost.Page);
        Remove(record);
        return true;
    }

    /// <returns>The version with its value; null: it is not among the mended ones.</returns>
    public KeyValueRecord? FindMended(long address) => _wasUsed && _mended.TryGetValue(address, out (KeyValueRecord Record, Page Page) mended) ? mended.Record : null;

    /// <summary>Whether a page cannot be written again.</summary>
    public bool HasLostIn(Page page) => _wasUsed && _lost.Any(lost => lost.Value.Page == page);

    /// <summary>Whether a start would find a value of a page lost.</summary>
    public bool LacksOnDisk(Page page) => HasLostIn(page) || (_wasUsed && _mended.Any(mended => mended.Value.Page == page));

    /// <summary>Forgets the versions that have died or moved. A reader of an older state may have met the damage after that. The snapshots' thread.</summary>
    public void KeepOnly(IReadOnlyList<Page> pages)
    {
        if (!_wasUsed) return;
        HashSet<Page> present = [.. pages];
        foreach (ConcurrentDictionary<long, (KeyValueRecord, Page)> table in new[] { _lost, _mended })
        {
            foreach ((long address, (_, Page page)) in table)
            {
                if (!page.HasAlive(address) || !present.Contains(page)) table.TryRemove(address, out _);
            }
        }
    }
}
