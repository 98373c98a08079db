using DEngine.Configuration;
using DEngine.Configuration.Schema;
using DEngine.Directories;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>The reason why a node's archive keeps it from forming a new cluster.</summary>
/// <param name="Reason">What was found, and what to do.</param>
/// <param name="Lineage">The ID of the lineage that has a later state, or null if the archive cannot be listed.</param>
internal sealed record FormingObstacle(string Reason, string? Lineage);

/// <summary>
/// Compares the initial state of a new cluster with the latest state in its archive. If the archive's state is later, the cluster has lost its data, and must
/// not form. <c>backup.leave_behind</c> exempts only one lineage, so a setting that is left in a file does not exempt the next rebuild.
/// </summary>
internal sealed class FirstStartCheck(DEngineOptions options, EngineServices services)
{
    private bool IsInChart => services.IsInHelmChart;

    /// <summary>Runs the check, before the node contacts its peers.</summary>
    /// <returns>Null if the node may form a cluster. Otherwise, the node may only join the members that its configuration lists.</returns>
    /// <exception cref="FirstStartRejectedException">The node may not form a cluster, and has none to join.</exception>
    public async Task<FormingObstacle?> RunAsync(FirstStart start, CancellationToken cancellationToken)
    {
        if (options.Backup.To is not { } location) return null;
        FormingObstacle? obstacle = await BackupArchive.RunAsync(() => FindObstacle(location, start)).WaitAsync(cancellationToken).ConfigureAwait(false);
        return obstacle is null || MayJoin(start) ? obstacle : throw new FirstStartRejectedException(obstacle.Reason);
    }

    /// <summary>
    /// Whether the node may be a member that is being replaced. A pod of the Helm chart never is, because the chart disables bootstrapping once the cluster has
    /// formed. The pod must also exit instead of waiting, because the chart's Job gives corrected values only to pods whose node is not running.
    /// </summary>
    private bool MayJoin(FirstStart start) => start == FirstStart.Empty && options.Cluster.InitialCluster.Count > 1 && !IsInChart;

    private FormingObstacle? FindObstacle(string location, FirstStart start)
    {
        ArchiveFile? last;
        try
        {
            using IArchive archive = NodeArchive.OpenLocation(location, services);
            last = ArchiveCatalog.FindLatest(archive, static _ => true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new FormingObstacle(
                "The new cluster will not start until it can list its archive (continuous backup), which may contain newer data than the cluster would "
                + $"start with. {failure.Message.TrimEnd('.')}. Check {(IsInChart ? "the Helm chart's archive.to" : FieldPaths.BackupTo)} and the archive's "
                + $"credentials{(IsInChart ? "" : ", and start the node again")}.{AdviseReplacement(start)}", Lineage: null);
        }

        if (last is null || (last.Last.DateMs, last.Last.Index).CompareTo((start.DateMs, start.Revision)) <= 0) return null;
        if (options.Backup.LeaveBehind is { } exempted && PointFinder.IsNamed(last.History, exempted)) return null;
        string lineage = last.History.Id;
        return new FormingObstacle(
            $"The new cluster will not start, because it would begin {(start == FirstStart.Empty ? "empty" : $"with revision {start.Revision}")}, but its "
            + $"archive contains a newer state: revision {last.Last.Index} at {PointFinder.Show(last.Last.Date)}, in lineage {lineage}."
            + $"{AdviseReplacement(start)} To continue from that state, {AdviseRestore(start, lineage)}. To start without that data, set "
            + $"{(IsInChart ? "archive.leaveBehind" : FieldPaths.BackupLeaveBehind)} to \"{lineage}\". See docs/operating/runbook.md.", lineage);
    }

    private string AdviseReplacement(FirstStart start) => IsInChart || start != FirstStart.Empty ? ""
        : $" If other members still have the data, {(MayJoin(start) ? "" : "start this node with cluster.bootstrap = false, and ")}"
            + $"run `dengine replace {options.Cluster.NodeId}` against them.";

    private string AdviseRestore(FirstStart start, string lineage) =>
        !IsInChart ? $"stop the nodes, move their data directories away, and run `dengine snapshot restore --from ARCHIVE --lineage {lineage} --config FILE`"
        : start == FirstStart.Empty ? $"set the Helm chart's restore.from to the archive and restore.history to \"{lineage}\""
        : "verify the archive and restore it into new volumes; changing the Helm chart's restore values does not affect this volume";
}
