using DEngine.Configuration;
using DEngine.Configuration.Schema;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine;
using DEngine.Directories;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>The reason why a node's archive keeps it from forming a new cluster.</summary>
/// <param name="Reason">What was found, and what to do.</param>
/// <param name="Lineage">The ID of the lineage that has a later state, or null if the archive cannot be listed.</param>
internal sealed record FormingObstacle(string Reason, string? Lineage);

/// <summary>
/// Keeps a node from serving an earlier state than the latest one in its archive, whenever no peer could tell the node that it has lost data. That is so for a
/// new cluster, and for a cluster's only voter. <c>backup.leave_behind</c> exempts a new cluster from only one lineage, so a setting that is left in a file
/// does not exempt the next rebuild.
/// </summary>
internal sealed partial class ArchiveStartupCheck(DEngineOptions options, EngineServices services)
{
    /// <summary>How long the only voter waits for a listing. An unavailable archive must not keep an existing cluster down.</summary>
    private static readonly TimeSpan RestartTimeout = TimeSpan.FromSeconds(10);

    private bool IsInChart => services.IsInHelmChart;

    /// <summary>Checks the first startup of a cluster, before the node contacts its peers.</summary>
    /// <returns>Null if the node may form a cluster. Otherwise, the node may only join the members that its configuration lists.</returns>
    /// <exception cref="StartupRejectedException">The node may not form a cluster, and has none to join.</exception>
    public async Task<FormingObstacle?> RunAsync(FirstStart start, CancellationToken cancellationToken)
    {
        if (options.Backup.To is not { } location) return null;
        FormingObstacle? obstacle = await FindObstacleAsync(location, start, cancellationToken).ConfigureAwait(false);
        return obstacle is null || MayJoin(start) ? obstacle : throw new StartupRejectedException(obstacle.Reason);
    }

    /// <summary>
    /// Checks the restart of a cluster's only voter, whose log has every archived entry unless its data directory has been rolled back. No setting exempts such
    /// a directory. It would reuse revisions, fencing tokens and event keys within its lineage, so it has to begin a new one.
    /// </summary>
    /// <exception cref="StartupRejectedException">The archive has later entries of this cluster.</exception>
    public async Task ThrowIfRolledBackAsync(NodeRecovery found, ILogger log, CancellationToken cancellationToken)
    {
        // A recovering node knows that it has lost entries, and reports that. All clusters that were migrated from the first release have the same root.
        if (options.Backup.To is not { } location || found.Storage.Recovery != RecoveryReason.None) return;
        if (found.Members is not { History.Root: not Applier.MigratedBranch and var root } members || !members.IsAlone(new NodeId(options.Cluster.NodeId)))
            return;
        ArchiveFile? last;
        try
        {
            last = await FindLatestAsync(location, ArchiveHistory.PrefixOf(root)).WaitAsync(RestartTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or TimeoutException)
        {
            StartsUnchecked(log, options.Cluster.NodeId, failure.Message);
            return;
        }

        // Positions are ordered by term first, so the entries that an accepted data loss has discarded are earlier than the log's end.
        if (last is null || last.Last.Position <= found.Log.Last) return;
        string lineage = last.History.Id;
        throw new StartupRejectedException(
            $"The node will not start, because its data directory is an old copy: it ends at revision {found.Log.LastIndex}, but its archive contains "
            + $"{Describe(last)}. Put the newest directory back. If that is lost, {AdviseRestore(isEmpty: false, lineage)}. To continue without the newer "
            + $"data instead, run `dengine recover --config FILE --yes`, and {AdviseLeavingBehind(lineage)}. See docs/operating/recovery.md.");
    }

    private static string Describe(ArchiveFile last) =>
        $"a newer state: revision {last.Last.Index} at {PointFinder.Show(last.Last.Date)}, in lineage {last.History.Id}";

    private Task<ArchiveFile?> FindLatestAsync(string location, string prefix) => BackupArchive.RunAsync(() =>
    {
        using IArchive archive = NodeArchive.OpenLocation(location, services);
        return ArchiveCatalog.FindLatest(archive, static _ => true, prefix);
    });

    /// <summary>
    /// Whether the node may be a member that is being replaced. A pod of the Helm chart never is, because the chart disables bootstrapping once the cluster has
    /// formed. The pod must also exit instead of waiting, because the chart's Job gives corrected values only to pods whose node is not running.
    /// </summary>
    private bool MayJoin(FirstStart start) => start == FirstStart.Empty && options.Cluster.InitialCluster.Count > 1 && !IsInChart;

    private async Task<FormingObstacle?> FindObstacleAsync(string location, FirstStart start, CancellationToken cancellationToken)
    {
        ArchiveFile? last;
        try
        {
            last = await FindLatestAsync(location, prefix: "").WaitAsync(cancellationToken).ConfigureAwait(false);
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
            + $"archive contains {Describe(last)}.{AdviseReplacement(start)} To continue from that state, {AdviseRestore(start == FirstStart.Empty, lineage)}. "
            + $"To start without that data, {AdviseLeavingBehind(lineage)}. See docs/operating/runbook.md.", lineage);
    }

    private string AdviseLeavingBehind(string lineage) => $"set {(IsInChart ? "archive.leaveBehind" : FieldPaths.BackupLeaveBehind)} to \"{lineage}\"";

    private string AdviseReplacement(FirstStart start) => IsInChart || start != FirstStart.Empty ? ""
        : $" If other members still have the data, {(MayJoin(start) ? "" : "start this node with cluster.bootstrap = false, and ")}"
            + $"run `dengine replace {options.Cluster.NodeId}` against them.";

    private string AdviseRestore(bool isEmpty, string lineage) =>
        !IsInChart ? $"stop the nodes, move their data directories away, and run `dengine snapshot restore --from ARCHIVE --lineage {lineage} --config FILE`"
        : isEmpty ? $"set the Helm chart's restore.from to the archive and restore.history to \"{lineage}\""
        : "verify the archive and restore it into new volumes; changing the Helm chart's restore values does not affect this volume";

    [LoggerMessage(868, LogLevel.Warning, "[Node {Node}] Cannot list the archive, so the node starts without checking that its data directory is current. "
        + "{Failure}")]
    private static partial void StartsUnchecked(ILogger logger, uint node, string failure);
}
