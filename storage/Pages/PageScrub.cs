using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>
/// Makes one pass over the pages of the published state, to find corruption that no reader encounters. It reads from the device, and not from the operating
/// system's cache.
/// </summary>
internal sealed class PageScrub(PageFiles files, PagedStore store)
{
    /// <summary>Pages that are written during the pass are left to the next pass, because this one might otherwise never end.</summary>
    private readonly long _lastNumber = store.Volume.Pages.Select(static page => page.Number).Append(0).Max();
    private Page? _page;

    /// <summary>The versions of the current page that remain to be read, or null if there are none.</summary>
    private IEnumerator<Row>? _versions;

    public ScrubStep Step(int bytesMax)
    {
        PageVolume volume = store.Volume;
        if (_versions is null || !volume.Pages.Contains(_page))
        {
            long after = _page?.Number ?? 0;
            (_page, _versions) = (volume.Pages.Where(page => page.Number > after && page.Number <= _lastNumber).MinBy(static page => page.Number), null);
        }

        if (_page is not { } page) return ScrubStep.Nothing;
        bool wasFlawed = page.IsCorrupted, hasLost = false;
        using var reads = new OneFile(files.Disk, dropsCache: _versions is null);
        long bytes = _versions is null ? page.Head.SummaryLength : 0;
        _versions ??= PageContents.Of(reads, page, () => store.Newest is var root && root.Values == volume ? root.Rows : SlabTable.Empty).GetEnumerator();
        if (reads.Failure is { } ofSummary) volume.Failed.Add(new FailedRead(page, Record: null, ofSummary));
        do
        {
            if (reads.Failure is not null || !_versions.MoveNext())
            {
                _versions = null;
            }
            else if (_versions.Current is { HasLongValue: true } record && page.HasAlive(record.Address) && volume.Failed.Find(record) is null)
            {
                // A value that has failed before is left to the rechecks, or the rest of its page would never be read.
                bytes += record.ValueLength;
                hasLost |= !volume.TryVerify(page, record, reads);
            }
        }
        while (_versions is not null && bytes < bytesMax);
        if (reads.Failure is not null) _versions = null;
        if (page.IsCorrupted && !hasLost && !volume.HasLostIn(page)) volume.WantsSave = true;
        string repaired = page.IsCorrupted && !wasFlawed && !hasLost ? $"{PageName.Of(page.Number)} is corrupted, and will be rewritten" : "";

        // The node learns of a lost value from the store, just as when a reader has encountered it.
        return new ScrubStep(bytes, EndsPass: false, repaired) { ReadFailure = reads.Failure };
    }

    private sealed class OneFile(IDisk disk, bool dropsCache) : IPageReads, IDisposable
    {
        private IDiskFile? _file;

        /// <summary>Describes a read that failed with an I/O error, or null if there was none.</summary>
        public string? Failure { get; private set; }

        public int Read(long page, long offset, Span<byte> bytes)
        {
            try
            {
                if (_file is null)
                {
                    _file = disk.Open(PageName.Of(page));
                    if (dropsCache) _file.DropCache();
                }

                return _file.Read(offset, bytes);
            }
            catch (Exception error) when (ReadFailure.Is(error))
            {
                StorageDamagedException failure = ReadFailure.Of(PageName.Of(page), error);
                Failure = failure.Message;
                throw failure;
            }
        }

        public void Dispose() => _file?.Dispose();
    }
}
