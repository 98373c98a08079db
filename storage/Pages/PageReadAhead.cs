using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// Reads the values of a batch of versions (the window) in disk order, without filling the cache. Values that are close together take a single read, and
/// the reads run concurrently. Use it only on the snapshot thread.
/// </summary>
/// <param name="files">The directory's page files.</param>
/// <param name="volume">The volume that has the versions. It keeps their pages while this object is in use.</param>
/// <param name="readers">The readers, which decide how many reads make up a step.</param>
internal sealed class PageReadAhead(PageFiles files, PageVolume volume, Readers readers) : IReadAhead
{
    private const int WindowBytesMax = 1 << 20, WindowVersionsMax = 4096;

    /// <summary>With portions of 4 MiB, one read covers up to 256 KiB, and spans gaps of up to 16 KiB, which cost less than another read.</summary>
    private const int ReadsPerPortion = 16, GapsPerPortion = 256;

    private readonly List<LoadedRow> _window = [];

    /// <summary>The versions of the window whose values are on disk only.</summary>
    private readonly List<(long Address, int Position)> _cold = [];
    private readonly List<Run> _runs = [];
    private long _bytes;
    private int _nextRun;
    private int _taken;

    public bool IsFull => _bytes >= Math.Min(WindowBytesMax, files.Options.PortionBytes)
        || _window.Count >= files.Options.Fill.Limits.Of(StepLimit.ReadAheadVersions, WindowVersionsMax);

    public void Add(in Row row)
    {
        ReadOnlyMemory<byte>? value = volume.FindInMemory(row);
        if (value is null) _cold.Add((row.Address, _window.Count));
        _window.Add(new LoadedRow(row, value ?? default));
        _bytes += Page.BytesOf(row);
    }

    public bool ReadNext()
    {
        if (_runs.Count == 0) PlanRuns();
        if (_nextRun == _runs.Count) return false;
        _nextRun = readers.Read(_nextRun, _runs.Count, number => Read(_runs[number]));
        return true;
    }

    public LoadedRow Take()
    {
        LoadedRow loaded = _window[_taken++];
        if (_taken < _window.Count) return loaded;
        _window.Clear();
        _cold.Clear();
        _runs.Clear();
        (_bytes, _nextRun, _taken) = (0, 0, 0);
        return loaded;
    }

    private void PlanRuns()
    {
        _cold.Sort();
        IReadOnlyList<Page> pages = volume.Pages;
        (int readBytesMax, int gapBytesMax) = (files.Options.PortionBytes / ReadsPerPortion, files.Options.PortionBytes / GapsPerPortion);
        for (int at = 0, pageAt = 0; at < _cold.Count; at++)
        {
            long address = _cold[at].Address;
            while (pageAt + 1 < pages.Count && pages[pageAt + 1].FirstAddress <= address) pageAt++;
            if (pageAt == pages.Count || pages[pageAt].SlotOf(address) is not (>= 0 and var slot))
            {
                // The version has died since the view was opened, and only a retired page has it.
                _runs.Add(new Run(at, 1, Page: null, 0, 0));
                continue;
            }

            Page page = pages[pageAt];
            (int start, int end) = (page.OffsetOf(slot), page.OffsetOf(slot + 1));
            if (_runs is [.., var last] && last.Page == page && start - last.End <= gapBytesMax && end - last.Start <= readBytesMax)
                _runs[^1] = last with { Count = last.Count + 1, End = end };
            else
                _runs.Add(new Run(at, 1, page, start, end));
        }
    }

    /// <summary>
    /// Reads the values of a run. A value that does not match its digest is left to the volume, which repairs it or reports the corruption. It may run on any
    /// thread.
    /// </summary>
    private void Read(Run run)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(run.Count > 1 ? run.End - run.Start : 0);
        bool isRead = run.Count > 1 && TryRead(run, buffer);
        for (int at = run.First; at < run.First + run.Count; at++)
        {
            Row row = _window[_cold[at].Position].Row;
            _window[_cold[at].Position] = new LoadedRow(row, isRead && CutOut(row, run, buffer) is { } value ? value : volume.LoadOnce(row));
        }

        ArrayPool<byte>.Shared.Return(buffer);
    }

    private bool TryRead(Run run, byte[] buffer)
    {
        try
        {
            return files.Reads.Read(run.Page!.Number, run.Start, buffer.AsSpan(0, run.End - run.Start)) == run.End - run.Start;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static byte[]? CutOut(in Row record, Run run, byte[] buffer)
    {
        int offset = run.Page!.OffsetOf(run.Page.SlotOf(record.Address)) + PageWriter.ChecksumBytes;
        ReadOnlySpan<byte> value = buffer.AsSpan(offset - run.Start, record.ValueLength);
        return record.Facts.Digest(record.KeyBytes, value) == record.Digest ? value.ToArray() : null;
    }

    /// <summary>One read: a range of the versions whose values are only on disk, and the byte range of those values in a page's file.</summary>
    private readonly record struct Run(int First, int Count, Page? Page, int Start, int End);
}
