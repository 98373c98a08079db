using DEngine.Configuration;
using DEngine.Configuration.Schema;
using DEngine.Directories;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>
/// Compares the state that a new cluster begins with to the last state in its archive. If the archive's is later, the cluster has probably been rebuilt by
/// mistake. <c>backup.leave_behind</c> excuses one lineage, so a setting that stays in a file does not excuse the next rebuild.
/// </summary>
internal sealed partial class FirstStartCheck(DEngineOptions options, EngineServices services, ILogger log)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5), FormingPause = TimeSpan.FromMilliseconds(100);

    private volatile string? _leftBehind;

    /// <summary>The lineage with the later state, if this process has formed a cluster beside one.</summary>
    public string? LeftBehind => _leftBehind;

    private uint Node => options.Cluster.NodeId;

    /// <summary>
    /// For a pod of the chart, which waits by ending. Kubernetes starts the pod again, and the chart's Job gives new values only to pods whose node does not run.
    /// </summary>
    /// <exception cref="FirstStartRefusedException">The archive is later, or cannot be listed.</exception>
    public void ThrowIfLater(FirstStart start)
    {
        ArchiveFile? later;
        try
        {
            later = FindLater(start, static _ => false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new FirstStartRefusedException(
                "The new cluster will not start until it can list its archive (continuous backup), which may contain newer data than the cluster would "
                + $"start with. {failure.Message.TrimEnd('.')}. Check the Helm chart's archive.to and the archive's credentials.", failure);
        }

        if (later is null) return;
        string restore = start == FirstStart.Empty
            ? $"To continue from that state, set the Helm chart's restore.from to the archive and restore.history to \"{later.History.Id}\"."
            : "To continue from that state, verify the archive and restore it into new volumes; "
                + "changing the Helm chart's restore values does not affect this volume.";
        throw new FirstStartRefusedException(
            $"The new cluster will not start, because it would begin {Describe(start)}, but its archive contains a newer state: {Describe(later)}. "
            + $"{restore} To start without that data, set archive.leaveBehind to \"{later.History.Id}\". See docs/operating/runbook.md.");
    }

    /// <summary>Lets the cluster form, and then says whether it has left a later state behind.</summary>
    /// <param name="start">Of this node.</param>
    /// <param name="root">That of the node's cluster; 0 until the node knows one.</param>
    /// <param name="cancellationToken">Set when the node stops.</param>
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

        // A wiped node starts like a new one. But the cluster that it joins wrote files before it started.
        bool IsOwn(ArchiveFile file)
        {
            hasJoined |= file.History.Root == own && file.Last.DateMs < startedMs;
            return file.History.Root == own;
        }
    }

    private static string Describe(FirstStart start) => start == FirstStart.Empty ? "empty" : $"with revision {start.Revision}";

    private static string Describe(ArchiveFile file) => $"revision {file.Last.Index} at {PointFinder.Show(file.Last.Date)}, in lineage {file.History.Id}";

    /// <returns>The file with the archive's last state; null: that state is not later, or its lineage is excused.</returns>
    private ArchiveFile? FindLater(FirstStart start, Func<ArchiveFile, bool> isIgnored)
    {
        using IArchive archive = NodeArchive.OpenPlace(options.Backup.To!, services);
        ArchiveFile? last = archive.List("").Select(static item => ArchiveFile.TryParse(item.Name)).OfType<ArchiveFile>().Where(file => !isIgnored(file))
            .MaxBy(static file => (file.Last.DateMs, file.Last.Index));
        if (last is null || (last.Last.DateMs, last.Last.Index).CompareTo((start.DateMs, start.Revision)) <= 0) return null;
        return options.Backup.LeaveBehind is { } excused && PointFinder.IsNamed(last.History, excused) ? null : last;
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
