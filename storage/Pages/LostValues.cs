using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The values of one state that its pages no longer give, and those of them that a peer has given back, until their page is written again. Any thread.</summary>
internal sealed class LostValues
{
    /// <summary>A node that has lost more values than this is better off with the whole state.</summary>
    public const int ListedMax = 1 << 14;

    private readonly AddressTable<Place> _lost = new(), _mended = new();

    /// <summary>One value that is lost, and where it lies; null: none is.</summary>
    public (Row Record, string Damage)? First => _lost.Count > 0 && _lost.All.FirstOrDefault() is { } lost ? (lost.Record, lost.Damage) : null;

    /// <summary>Those that are not mended.</summary>
    public IEnumerable<Row> Records => _lost.All.Select(static lost => lost.Record);

    public int Count => _lost.Count;

    /// <summary>Of the values that peers have given. The cache bounds those that come from memory.</summary>
    public long MendedBytes => _mended.All.Where(static mended => mended.IsFromPeer).Sum(static mended => Page.BytesOf(mended.Record));

    public void Add(in Row record, Page page, string damage) => _ = _lost.TryAdd(record.Address, new Place(record, page, damage));

    /// <summary>Keeps a value that memory still has, and its page has not, until the page is written again.</summary>
    public void AddMended(in Row record, Page page, ReadOnlySpan<byte> value, bool isFromPeer = false) =>
        _ = _mended.TryAdd(record.Address, new Place(record, page, Damage: "", value.ToArray(), isFromPeer));

    public bool Has(in Row record) => _lost.Find(record.Address) is not null;

    /// <summary>The version could be read after all, or has died.</summary>
    public void Remove(in Row record) => _lost.Remove(record.Address);

    /// <param name="record">One of <see cref="Records"/>, of this state or of one that it has replaced.</param>
    /// <param name="value">Comes to the record's digest.</param>
    /// <returns>False: it is not lost.</returns>
    public bool TryMend(in Row record, ReadOnlySpan<byte> value)
    {
        if (_lost.Find(record.Address) is not { } lost || !lost.Record.IsSameVersion(record)) return false;
        AddMended(record, lost.Page, value, isFromPeer: true);
        Remove(record);
        return true;
    }

    /// <returns>The value; null: it is not among the mended ones.</returns>
    public ReadOnlyMemory<byte>? FindMended(long address) => _mended.Find(address)?.Value;

    /// <summary>Whether a page cannot be written again.</summary>
    public bool HasLostIn(Page page) => HasIn(_lost, page);

    /// <summary>Whether a start would find a value of a page lost.</summary>
    public bool LacksOnDisk(Page page) => HasIn(_lost, page) || HasIn(_mended, page);

    /// <summary>Forgets the versions that have died or moved. A reader of an older state may have met the damage after that. The snapshots' thread.</summary>
    public void KeepOnly(IReadOnlyList<Page> pages)
    {
        if (_lost.Count + _mended.Count == 0) return;
        HashSet<Page> present = [.. pages];
        foreach (AddressTable<Place> table in new[] { _lost, _mended })
        {
            foreach (Place place in table.All.Where(place => !place.Page.HasAlive(place.Record.Address) || !present.Contains(place.Page))) table.Remove(place.Record.Address);
        }
    }

    private static bool HasIn(AddressTable<Place> table, Page page) => table.Count > 0 && table.All.Any(place => place.Page == page);

    private sealed record Place(Row Record, Page Page, string Damage, ReadOnlyMemory<byte> Value = default, bool IsFromPeer = false);
}
