using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// Retries the reads that failed with an I/O error. A transient error is forgotten. A persistent error makes the value a lost value, which peers supply, and
/// marks its page for rewriting (K6). No file is changed, and a value that can be read later is no longer lost.
/// </summary>
/// <param name="files">The directory's page files.</param>
/// <param name="store">The store whose published state is checked.</param>
internal sealed class PageRecheck(PageFiles files, PagedStore store) : ReadRecheck
{
    /// <summary>An error counts as persistent when this many rechecks have hit it.</summary>
    private const int FailuresMax = 3;

    /// <summary>The shortest read costs a block.</summary>
    private const int BlockBytes = 4096;

    private readonly PageVolume _volume = store.Volume;
    private IEnumerator<long>? _reads;

    /// <summary>The cost of a failed read. A worn disk may take seconds to fail a read, so each failure ends the step.</summary>
    private long FailedReadCost => files.Options.PortionBytes;

    public override bool Step()
    {
        _reads ??= Reads().GetEnumerator();
        for (long bytes = 0; bytes < files.Options.PortionBytes; bytes += Math.Max(_reads.Current, BlockBytes))
        {
            // The pages of a state that has been replaced may be gone.
            if (store.Volume != _volume || !_reads.MoveNext()) return false;
        }

        return true;
    }

    /// <summary>Performs one read for each item, and yields its cost in bytes.</summary>
    private IEnumerable<long> Reads()
    {
        _volume.Failed.HasUndecided = false;

        // The recheck of a page stops at its first failure, so the order matters. Locations that are not yet known to be lost come first, the most often
        // failed one first, so that it reaches a verdict. Values that are already lost come last, the least often tried first, so that each is retried.
        IEnumerable<FailedRead> places = _volume.Failed.All
            .OrderBy(IsLost).ThenBy(failed => IsLost(failed) ? failed.FailedRechecks : -failed.FailedRechecks).ThenBy(static failed => failed.Key);
        return places.GroupBy(static failed => failed.Page).SelectMany(Recheck);
    }

    private IEnumerable<long> Recheck(IEnumerable<FailedRead> ofOnePage)
    {
        foreach (FailedRead failed in ofOnePage)
        {
            if (!_volume.Pages.Contains(failed.Page) || (failed.Record is { } record && !IsNeeded(failed.Page, record)))
            {
                _volume.Failed.Remove(failed);
                continue;
            }

            if (!FailsAgain(failed))
            {
                _volume.Failed.Remove(failed);
                SaveIfRepaired(failed.Page);
                yield return failed.Record?.ValueLength ?? failed.Page.Head.SummaryLength;
                continue;
            }

            bool isUndecided = !IsLost(failed), stays = ++failed.FailedRechecks >= FailuresMax;
            if (isUndecided && !stays) _volume.Failed.HasUndecided = true;
            yield return FailedReadCost;
            foreach (long cost in isUndecided && stays ? HandlePersistentError(failed) : []) yield return cost;
            yield break;
        }
    }

    /// <summary>
    /// Handles a persistent error. A bad sector may hold many values, so all values of the page are read, and the lost ones are requested from the peers
    /// together.
    /// </summary>
    private IEnumerable<long> HandlePersistentError(FailedRead failed)
    {
        Page page = failed.Page;
        page.IsCorrupted = true;
        if (failed.Record is null) _volume.Failed.Remove(failed);
        for (int slot = 0; slot < page.Slots && _volume.Lost.Count < LostValues.ListedMax; slot++)
        {
            PublishedRoot state = store.Newest;
            if (state.Values != _volume) yield break;
            if (state.Rows.Find(page.AddressOf(slot)) is not { HasLongValue: true } record || !IsNeeded(page, record) || _volume.Lost.Has(record)) continue;

            // Another job may have cleaned the page since the last step.
            if (!_volume.Pages.Contains(page)) yield break;
            string? error = ErrorOf(page, record);
            if (error is not null) _volume.LoseUnreadable(record, page, error);
            yield return error is null ? record.ValueLength : FailedReadCost;
        }

        if (!_volume.HasLostIn(page)) Rewritten ??= failed.Error;
        SaveIfRepaired(page);
    }

    private bool IsLost(FailedRead failed) => failed.Record is { } record && _volume.Lost.Has(record);

    private bool IsNeeded(Page page, in Row record) => page.HasAlive(record.Address) && _volume.Lost.FindRepaired(record.Address) is null;

    private bool FailsAgain(FailedRead failed)
    {
        if (failed.Record is { } record) return ErrorOf(failed.Page, record) is not null;
        try
        {
            _ = PageReader.ReadSummary(files.Reads, failed.Page.Head, out bool isFlawed);
            if (isFlawed) failed.Page.IsCorrupted = true;
            return false;
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            return true;
        }
    }

    /// <returns>The I/O error, or null if the read returned bytes. If those bytes are wrong, the volume has recorded the corruption.</returns>
    private string? ErrorOf(Page page, in Row record) => _volume.TryVerify(page, record, files.Reads, out string? rejection) ? rejection : null;

    private void SaveIfRepaired(Page page)
    {
        if (page.IsCorrupted && !_volume.HasLostIn(page)) _volume.WantsSave = true;
    }
}
