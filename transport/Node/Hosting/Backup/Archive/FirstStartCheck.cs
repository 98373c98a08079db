using DEngine.Configuration;
using DEngine.Configuration.Schema;
using DEngine.Directories;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>
/// Compares the initial state of a new cluster with the latest state in its archive. If the archive's state is later, the cluster has probably been rebuilt by
/// mistake. <c>backup.leave_behind</c> exempts only one lineage, so a setting that is left in a file does not exempt the next rebuild.
/// </summary>
internal sealed partial class FirstStartCheck(DEngineOptions options, EngineServices services, ILogger log)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5), FormingPause = TimeSpan.FromMilliseconds(100);

    private volatile string? _leftBehind;

    /// <summary>The ID of the lineage that has a later state than the cluster which this process formed, or null if none was found.</summary>
    public string? LeftBehind => _leftBehind;

    private uint Node => options.Cluster.NodeId;

    /// <summary>
    /// Runs the check before startup, for a pod of the Helm chart, which exits instead of waiting. Kubernetes restarts the pod, and the chart's Job gives new
    /// values only to pods whose node is not running. So the pod must exit before it can receive corrected values.
    /// </summary>
    /// <exception cref="FirstStartRejectedException">The archive has a later state, or cannot be listed.</exception>
    public void ThrowIfArchiveIsNewer(FirstStart start)
    {
        ArchiveFile? later;
        try
        {
            later = FindLater(start, static _ => false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new FirstStartRejectedException(
                "The new cluster will not start until it can list its archive (continuous backup), which may contain newer data than the cluster would "
                + $"start with. {failure.Message.TrimEnd('.')}. Check the Helm chart's archive.to and the archive's credentials.", failure);
        }

        if (later is null) return;
        string restore = start == FirstStart.Empty
            ? $"To continue from that state, set the Helm chart's restore.from to the archive and restore.history to \"{later.History.Id}\"."
            : "To continue from that state, verify the archive and restore it into new volumes; "
                + "changing the Helm chart's restore values does not affect this volume.";
        throw new FirstStartRejectedException(
            $"The new cluster will not start, because it would begin {Describe(start)}, but its archive contains a newer state: {Describe(later)}. "
            + $"{restore} To start without that data, set archive.leaveBehind to \"{later.History.Id}\". See docs/operating/runbook.md.");
    }

    /// <summary>Waits until the cluster has formed, and then logs whether the archive has a later state than the cluster started with.</summary>
    /// <param name="start">This node's first start.</param>
    /// <param name="root">Returns the root of the lineage of the node's cluster, or 0 until the node knows it.</param>
    /// <param name="cancellationToken">A token that is canceled when the node stops.</param>
    public async Task ReportAsync(FirstStart start, Func<ulong> root, CancellationToken cancellationToken)
    {
        long startedMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        while (root() == 0) await Task.Delay(FormingPause, cancellationToken).ConfigureAwait(false);
        ulong own = root();
        bool hasJoined = false;
        for (bool isFirstTry = true; ; isFirstTry = false)
        {
            try
            {
                ArchiveFile? later = await Task.Run(() => FindLater(start, IsOwn), cancellationToken).ConfigureAwait(false);
                if (later is null || hasJoined) LeavesNothing(log, Node);
                else ServesLess(log, Node, Describe(start), Describe(later), _leftBehind = later.History.Id);
                return;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                if (isFirstTry) CannotList(log, Node, failure.Message.TrimEnd('.'));
            }

            await Task.Delay(RetryPause, cancellationToken).ConfigureAwait(false);
        }

        // A wiped node starts like a new one. The difference is that the cluster which it joins wrote files before the node started.
        bool IsOwn(ArchiveFile file)
        {
            hasJoined |= file.History.Root == own && file.Last.DateMs < startedMs;
            return file.History.Root == own;
        }
    }

    private static string Describe(FirstStart start) => start == FirstStart.Empty ? "empty" : $"with revision {start.Revision}";

    private static string Describe(ArchiveFile file) => $"revision {file.Last.Index} at {PointFinder.Show(file.Last.Date)}, in lineage {file.History.Id}";

    /// <returns>The file with the archive's latest state, or null if that state is not later or its lineage is exempt.</returns>
    private ArchiveFile? FindLater(FirstStart start, Func<ArchiveFile, bool> isIgnored)
    {
        using IArchive archive = NodeArchive.OpenLocation(options.Backup.To!, services);
        ArchiveFile? last = archive.List("").Select(static item => ArchiveFile.TryParse(item.Name)).OfType<ArchiveFile>().Where(file => !isIgnored(file))
            .MaxBy(static file => (file.Last.DateMs, file.Last.Index));
        if (last is null || (last.Last.DateMs, last.Last.Index).CompareTo((start.DateMs, start.Revision)) <= 0) return null;
        return options.Backup.LeaveBehind is { } exempted && PointFinder.IsNamed(last.History, exempted) ? null : last;
    }

    [LoggerMessage(891, LogLevel.Error, "[Node {Node}] This cluster started {Beginning}, but its archive contains a newer state: {Later}. "
        + "'dengine backup list' shows all lineages. If data is missing, stop the nodes and restore it. "
        + "If this was intended, restart the nodes to clear the alert; "
        + FieldPaths.BackupLeaveBehind + " = \"{Lineage}\" would have avoided it. See docs/operating/runbook.md")]
    private static partial void ServesLess(ILogger logger, uint node, string beginning, string later, string lineage);

    [LoggerMessage(892, LogLevel.Error, "[Node {Node}] Cannot determine yet whether the archive contains a newer state than this new cluster: {Failure}. "
        + "This node retries until it is stopped. It does not repeat the check after a restart: "
        + "if you restart it before the check succeeds, look for newer data with 'dengine backup list'")]
    private static partial void CannotList(ILogger logger, uint node, string failure);

    [LoggerMessage(893, LogLevel.Information, "[Node {Node}] Compared this node's initial state with the archive, and found no problems")]
    private static partial void LeavesNothing(ILogger logger, uint node);
}
