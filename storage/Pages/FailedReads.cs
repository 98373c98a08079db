using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The places in the pages of one state whose last read the system has refused. <see cref="PageRecheck"/> finds out whether that stays. Any thread.</summary>
internal sealed class FailedReads
{
    private readonly AddressTable<FailedRead> _places = new();
    private volatile bool _hasUndecided;

    public int Count => _places.Count;

    /// <summary>Further failures are not noted.</summary>
    public bool IsFull => Count >= LostValues.ListedMax;

    public IEnumerable<FailedRead> All => _places.All;

    /// <summary>Of some of them it is not known yet whether the error passes.</summary>
    public bool HasUndecided
    {
        get => _hasUndecided;
        set => _hasUndecided = value;
    }

    public FailedRead? Find(in Row record) => _places.Find(record.Address);

    public void Add(FailedRead failed)
    {
        if (!IsFull && _places.TryAdd(failed.Key, failed)) HasUndecided = true;
    }

    /// <summary>The value has been read, or its version has died.</summary>
    public void Remove(in Row record) => _places.Remove(record.Address);

    public void Remove(FailedRead failed) => _places.Remove(failed.Key);
}

/// <summary>A value or a summary that the system has refused to read.</summary>
/// <param name="Page">Has it.</param>
/// <param name="Record">The value's version; null: it is the page's summary.</param>
/// <param name="Error">Names the file and what the system has said.</param>
internal sealed record FailedRead(Page Page, Row? Record, string Error)
{
    /// <summary>Addresses are above 0, so summaries have the numbers below.</summary>
    public long Key => Record?.Address ?? -Page.Number;

    /// <summary>How often it has failed since. The snapshots' thread.</summary>
    public int FailedRechecks { get; set; }
}
