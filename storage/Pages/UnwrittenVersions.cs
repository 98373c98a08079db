using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The versions that the snapshots' thread has notes of, and has not written. Their addresses follow those of all pages, without a gap.</summary>
internal sealed class UnwrittenVersions
{
    /// <summary>A version that has died meanwhile has no record.</summary>
    private readonly List<(KeyValueRecord? Record, ulong Digest)> _versions = [];
    private long _firstAddress;

    public long Bytes { get; private set; }

    public void Add(VersionNotes notes)
    {
        if (_versions.Count == 0 && notes.Kept.Count > 0) _firstAddress = notes.Kept[0].Record.Address;
        foreach ((KeyValueRecord record, ulong digest) in notes.Kept) _versions.Add((record, digest));
        Bytes += notes.KeptBytes;
    }

    /// <returns>False: the version has been written.</returns>
    public bool TryDrop(long address, long bytes)
    {
        if (_versions.Count == 0 || address < _firstAddress) return false;
        (_versions[(int)(address - _firstAddress)], Bytes) = (default, Bytes - bytes);
        return true;
    }

    /// <summary>The oldest that are alive, enough for a page.</summary>
    public List<(KeyValueRecord Record, ulong Digest)> Peek(long bytesMax)
    {
        List<(KeyValueRecord Record, ulong Digest)> oldest = [];
        for (int i = 0; i < _versions.Count && bytesMax > 0 && oldest.Count < Page.SlotsMax; i++)
        {
            if (_versions[i] is not ({ } record, var digest)) continue;
            oldest.Add((record, digest));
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
    public List<(KeyValueRecord Record, ulong Digest)> Kept { get; } = [];

    public List<(long Address, long Bytes)> Dropped { get; } = [];

    public long KeptBytes { get; private set; }

    public long DroppedBytes { get; private set; }

    public void Keep(KeyValueRecord record, ulong digest)
    {
        Kept.Add((record, digest));
        KeptBytes += Page.BytesOf(record);
    }

    public void Drop(KeyValueRecord record)
    {
        Dropped.Add((record.Address, Page.BytesOf(record)));
        DroppedBytes += Page.BytesOf(record);
    }
}
