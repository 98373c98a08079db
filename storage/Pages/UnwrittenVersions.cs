using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The versions that the snapshots' thread has notes of, and has not written. Their addresses follow those of all pages, without a gap.</summary>
internal sealed class UnwrittenVersions
{
    /// <summary>Null where a version has died meanwhile.</summary>
    private readonly List<KeyValueRecord?> _versions = [];
    private long _firstAddress;

    public long Bytes { get; private set; }

    public void Add(VersionNotes notes)
    {
        if (_versions.Count == 0 && notes.Kept.Count > 0) _firstAddress = notes.Kept[0].Address;
        _versions.AddRange(notes.Kept);
        Bytes += notes.KeptBytes;
    }

    /// <returns>False: the version has been written.</returns>
    public bool TryDrop(long address, long bytes)
    {
        if (_versions.Count == 0 || address < _firstAddress) return false;
        (_versions[(int)(address - _firstAddress)], Bytes) = (null, Bytes - bytes);
        return true;
    }

    /// <summary>The oldest that are alive, enough for a page.</summary>
    public List<KeyValueRecord> Peek(long bytesMax)
    {
        const int FieldsAhead = 16;
        List<KeyValueRecord> oldest = [];
        for (int i = 0; i < _versions.Count && bytesMax > 0 && oldest.Count < Page.SlotsMax; i++)
        {
            if (i + FieldsAhead < _versions.Count) KeyValueRecord.PrefetchFields(_versions[i + FieldsAhead]);
            if (_versions[i] is not { } record) continue;
            oldest.Add(record);
            bytesMax -= Page.BytesOf(record);
        }

        if (oldest.Count == 0) _versions.Clear();
        return oldest;
    }

    /// <param name="page">Has the versions of the last <see cref="Peek"/>.</param>
    public void OnWritten(Page page)
    {
        long next = page.AddressOf(page.Slots - 1) + 1;
        _versions.RemoveRange(0, (int)(next - _firstAddress));
        (_firstAddress, Bytes) = (next, Bytes - page.Bytes);
    }
}

/// <summary>The versions that have come and gone between two captures.</summary>
internal sealed class VersionNotes
{
    public List<KeyValueRecord> Kept { get; } = [];

    public List<(long Address, long Bytes)> Dropped { get; } = [];

    public long KeptBytes { get; private set; }

    public long DroppedBytes { get; private set; }

    public void Keep(KeyValueRecord record)
    {
        Kept.Add(record);
        KeptBytes += Page.BytesOf(record);
    }

    public void Drop(KeyValueRecord record)
    {
        Dropped.Add((record.Address, Page.BytesOf(record)));
        DroppedBytes += Page.BytesOf(record);
    }
}
