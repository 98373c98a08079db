using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// Tracks the values of one state that can no longer be read from their pages, and holds repaired copies until those pages are rewritten. Thread-safe.
/// </summary>
internal sealed class LostValues
{
    /// <summary>For a node that has lost more values than this, fetching the complete state is better.</summary>
    public const int ListedMax = 1 << 14;

    private readonly AddressTable<LostValue> _lost = new(), _repaired = new();

    /// <summary>One lost value and a description of its location, or null if no value is lost.</summary>
    public (Row Record, string Damage)? First => _lost.Count > 0 && _lost.All.FirstOrDefault() is { } lost ? (lost.Record, lost.Corruption) : null;

    /// <summary>The rows whose values are still lost.</summary>
    public IEnumerable<Row> Records => _lost.All.Select(static lost => lost.Record);

    public int Count => _lost.Count;

    /// <summary>The size of the repaired values that came from peers. Those that came from memory are limited by the cache.</summary>
    public long RepairedBytes => _repaired.All.Where(static repaired => repaired.IsFromPeer).Sum(static repaired => Page.BytesOf(repaired.Record));

    public void Add(in Row record, Page page, string corruption) => _ = _lost.TryAdd(record.Address, new LostValue(record, page, corruption));

    /// <summary>Keeps a copy of a value that is missing from its page, until the page is rewritten.</summary>
    public void AddRepaired(in Row record, Page page, ReadOnlySpan<byte> value, bool isFromPeer = false) =>
        _ = _repaired.TryAdd(record.Address, new LostValue(record, page, Corruption: "", value.ToArray(), isFromPeer));

    public bool Has(in Row record) => _lost.Find(record.Address) is not null;

    /// <summary>Forgets a lost value, because it could be read after all or its version is dead.</summary>
    public void Remove(in Row record) => _lost.Remove(record.Address);

    /// <param name="record">One of the <see cref="Records"/> of this state, or of a state that this one has replaced.</param>
    /// <param name="value">A copy that matches the row's digest.</param>
    /// <returns>False if the row's value is not lost.</returns>
    public bool TryRepair(in Row record, ReadOnlySpan<byte> value)
    {
        if (_lost.Find(record.Address) is not { } lost || !lost.Record.IsSameVersion(record)) return false;
        AddRepaired(record, lost.Page, value, isFromPeer: true);
        Remove(record);
        return true;
    }

    /// <returns>The repaired value, or null if there is none for this address.</returns>
    public ReadOnlyMemory<byte>? FindRepaired(long address) => _repaired.Find(address)?.Value;

    /// <summary>Whether a page has a lost value, so that it cannot be rewritten.</summary>
    public bool HasLostIn(Page page) => HasIn(_lost, page);

    /// <summary>Whether a restart would find a value of a page lost, because it is lost or is repaired only in memory.</summary>
    public bool LacksOnDisk(Page page) => HasIn(_lost, page) || HasIn(_repaired, page);

    /// <summary>
    /// Forgets the versions that are dead or have moved. A reader of an older state may have hit the corruption after that happened. Call it only on the
    /// snapshot thread.
    /// </summary>
    public void KeepOnly(IReadOnlyList<Page> pages)
    {
        if (_lost.Count + _repaired.Count == 0) return;
        HashSet<Page> present = [.. pages];
        foreach (AddressTable<LostValue> table in new[] { _lost, _repaired })
        {
            foreach (LostValue place in table.All.Where(place => !place.Page.HasAlive(place.Record.Address) || !present.Contains(place.Page)))
                table.Remove(place.Record.Address);
        }
    }

    private static bool HasIn(AddressTable<LostValue> table, Page page) => table.Count > 0 && table.All.Any(place => place.Page == page);

    private sealed record LostValue(Row Record, Page Page, string Corruption, ReadOnlyMemory<byte> Value = default, bool IsFromPeer = false);
}
