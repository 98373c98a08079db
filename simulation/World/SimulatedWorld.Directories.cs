using DEngine.Core.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.World;

/// <summary>
/// The faults that people cause with entire data directories: restoring a stale copy, mixing directories up, or using one from another cluster.
/// </summary>
internal sealed partial class SimulatedWorld
{
    private long _clusters;

    public DirectoryChecker Directories { get; }

    public BackupCollection Backups { get; }

    public RestoreChecker Restores { get; }

    /// <summary>Whether any node has been given a directory of another cluster.</summary>
    public bool HasUsedForeignDirectory { get; private set; }

    /// <summary>
    /// Returns whether a data directory may be rolled back to its image, which is a copy that was taken earlier. That is allowed only if a wipe would be, and
    /// if every other node can detect the rollback: each must have a committed configuration on disk that names a later incarnation than the image's. An
    /// image from when the node was the only member is never used, because the node could become leader before it learns of the others.
    /// </summary>
    public bool MayRollBack(int position)
    {
        if (Checker.CommittedMembership is null || _nodes[position].Image is not { Truth.Past: { } past } image || !MayWipe(position)) return false;
        if (Checker.IsAlone(_nodes[position].Id, image.Shadow)) return false;
        foreach (SimulatedNode other in _nodes)
        {
            bool mayVote = other.Position != position && Checker.PossibleMemberships.Any(possible => possible.IsMember(other.Id));
            if (mayVote && !Directories.ProvesStaleCopy(Checker.CommittedMemberOn(other.Position, _nodes[position].Id), past)) return false;
        }

        return true;
    }

    /// <summary>Removes part of a data directory. If the last file of the log is lost, the node also loses its identity, as on a wiped disk.</summary>
    private void LosePart(SimulatedNode node, PartLossStep loss)
    {
        bool isCopyAll = node.HasOnlyVoteCopyLeft;
        node.LosePart(loss.Part, loss.Bytes);
        if (!isCopyAll || WriteAheadLog.IsIn(node.Disk)) return;
        node.OnLogLost();
        node.EmptySince = Queue.Now;
        Operator.Replacements.OnDirectoryChanged(node);
    }

    private void RollBack(SimulatedNode node, RollbackStep step)
    {
        node.Crash(Unsynced.Stays);
        if (node.RollBack(step.IsPartial)) OnReplaced(node, node.Image!);
        StartLater(node, step.Down);
    }

    private void Misplace(SimulatedNode node, SimulatedNode from, TimeSpan down)
    {
        node.Crash(Unsynced.Stays);
        DirectoryImage copy = from.Copy();
        Put(node, copy with { Truth = copy.Truth with { IsStaleCopy = true } });
        StartLater(node, down);
    }

    private void Swap(SimulatedNode node, SimulatedNode other, TimeSpan down)
    {
        node.Crash(Unsynced.Stays);
        other.Crash(Unsynced.Stays);
        DirectoryImage ofNode = node.Copy();
        Put(node, other.Copy());
        Put(other, ofNode);
        StartLater(node, down);
        StartLater(other, down);
    }

    /// <summary>Terminates the process, and restarts it after a while with a data directory from another cluster.</summary>
    public void Replace(SimulatedNode node, DirectoryImage directory, TimeSpan down)
    {
        node.Crash(Unsynced.Stays);
        HasUsedForeignDirectory = true;
        Put(node, directory);
        StartLater(node, down);
    }

    /// <summary>Performs a backup, a restore or a drill. Returns false if the step is of another kind.</summary>
    private bool PerformWithBackups(SimulatedNode node, NodeStep step)
    {
        if (step is BackupStep backup) Backups.Take(node, backup.IsOfDirectory);
        if (step is RestoreStep restore && Backups.Count > 0) Replace(node, Restores.MakeDirectory(node.Position, restore.IsFormed), restore.Down);
        if (step is DrillStep drill) Backups.Drills.Perform(drill);
        return step is BackupStep or RestoreStep or DrillStep;
    }

    private void Put(SimulatedNode node, DirectoryImage directory)
    {
        node.Put(directory);
        OnReplaced(node, directory);
    }

    /// <summary>Notifies the checkers that a node's data directory was replaced. A directory that belongs to another node or cluster counts as wiped.</summary>
    private void OnReplaced(SimulatedNode node, DirectoryImage directory)
    {
        Promises.OnForgotten(node.Identity);
        Operator.Replacements.OnDirectoryChanged(node);
        if (node.HasForeignDirectory || directory.Truth.Owner != node.Position) Checker.OnWiped(node.Position);
        else Checker.OnReplaced(node.Position, directory.Shadow);
    }

    /// <summary>
    /// Terminates and restarts the process during the final checks. The optional action runs in between, and may modify the node's data directory.
    /// </summary>
    public void Restart(SimulatedNode node, Action? meanwhile = null)
    {
        node.Crash(Unsynced.Stays);
        meanwhile?.Invoke();
        StartLater(node, TimeSpan.Zero);
    }

    private void StartLater(SimulatedNode node, TimeSpan down) =>
        Queue.After(IsSettled ? TimeSpan.Zero : down, new SimulationEvent(EventKind.Restart, node.Position));

    /// <summary>
    /// Creates the data directory that the node has in another cluster of the same name. That cluster is formed for this purpose, and commits some entries
    /// without any faults.
    /// </summary>
    private DirectoryImage CreateForeignDirectory(ForeignDirectoryStep step)
    {
        RunPlan plan = PlainPlan.CreateOtherCluster(_plan, _streams.Of(Concern.History, 1, ++_clusters).NextUInt64());
        var other = new SimulatedWorld(plan, new RunScript());
        foreach (SimulatedNode member in other._nodes) member.Preset([], new HardState(step.Term - 1, NodeId.None));
        other.Begin();
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax * 100;
        other.RunUntil(timeout, () => other.LeaderOr(-1) >= 0 && other.Checker.CommittedCount > 0);
        other.Perform(new ProposeStep(other.LeaderOr(0), step.Entries));
        SimulatedNode same = other._nodes[step.Node];
        other.RunUntil(other.Queue.Now + timeout, () => same.Node!.AppliedIndex > step.Entries);
        other.Perform(new SaveSnapshotStep(step.Node));
        other.RunUntil(other.Queue.Now + (plan.Node.Raft.ElectionTimeoutMin * 2));
        same.Crash(Unsynced.Stays);
        return same.Copy();
    }
}
