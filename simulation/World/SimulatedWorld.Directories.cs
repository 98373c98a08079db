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

/// <summary>What people do to whole data directories: put an older image back, mix them up, bring in that of another cluster.</summary>
internal sealed partial class SimulatedWorld
{
    private long _clusters;

    public DirectoryChecker Directories { get; }

    public BackupShelf Backups { get; }

    public RestoreJudge Restores { get; }

    /// <summary>Whether any node has been given a directory of another cluster.</summary>
    public bool HasUsedForeignDirectory { get; private set; }

    /// <summary>
    /// Whether a directory may be put back to its image. It counts for as much as a wiped one then, provided that every other node can know it: each has a
    /// committed configuration on disk that names a later life than the image's. Not to an image from when the node was alone: it could lead before it hears of
    /// the others.
    /// </summary>
    public bool MayRollBack(int position)
    {
        if (Checker.CommittedMembership is null || _nodes[position].Image is not { Truth.Past: { } past } image || !MayWipe(position)) return false;
        if (Checker.IsAlone(_nodes[position].Id, image.Shadow)) return false;
        foreach (SimulatedNode other in _nodes)
        {
            bool mayVote = other.Position != position && Checker.PossibleMemberships.Any(possible => possible.IsMember(other.Id));
            if (mayVote && !Directories.Knows(Checker.CommittedMemberOn(other.Position, _nodes[position].Id), past)) return false;
        }

        return true;
    }

    /// <summary>Part of a directory is lost. With the last file of the log the node loses its identity, as on a wiped disk.</summary>
    private void LosePart(SimulatedNode node, PartLossStep loss)
    {
        bool isCopyAll = node.IsCopyAllOfLog;
        node.LosePart(loss.Part, loss.Bytes);
        if (!isCopyAll || WriteAheadLog.IsIn(node.Disk)) return;
        node.OnLogLost();
        node.EmptySince = Queue.Now;
        Operator.OnDirectoryChanged(node);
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
        Put(node, copy with { Truth = copy.Truth with { IsOlderImage = true } });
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

    /// <summary>The process ends, and starts again after a while on a directory of another cluster.</summary>
    public void Replace(SimulatedNode node, DirectoryImage directory, TimeSpan down)
    {
        node.Crash(Unsynced.Stays);
        HasUsedForeignDirectory = true;
        Put(node, directory);
        StartLater(node, down);
    }

    /// <summary>False: the step has nothing to do with backups.</summary>
    private bool PerformWithBackups(SimulatedNode node, NodeStep step)
    {
        if (step is BackupStep backup) Backups.Take(node, backup.IsOfDirectory);
        if (step is RestoreStep restore && Backups.Count > 0) Replace(node, Restores.MakeDirectory(node.Position, restore.IsFormed), restore.Down);
        return step is BackupStep or RestoreStep;
    }

    private void Put(SimulatedNode node, DirectoryImage directory)
    {
        node.Put(directory);
        OnReplaced(node, directory);
    }

    /// <summary>A directory that lies in another node's place does not count.</summary>
    private void OnReplaced(SimulatedNode node, DirectoryImage directory)
    {
        Promises.OnForgotten(node.Identity);
        Operator.OnDirectoryChanged(node);
        if (node.IsEstranged || directory.Truth.Owner != node.Position) Checker.OnWiped(node.Position);
        else Checker.OnReplaced(node.Position, directory.Shadow);
    }

    /// <summary>The process ends and starts again, when the run is being judged. In between, something may be done to its directory.</summary>
    public void Restart(SimulatedNode node, Action? meanwhile = null)
    {
        node.Crash(Unsynced.Stays);
        meanwhile?.Invoke();
        StartLater(node, TimeSpan.Zero);
    }

    private void StartLater(SimulatedNode node, TimeSpan down) =>
        Queue.After(IsSettled ? TimeSpan.Zero : down, new SimulationEvent(EventKind.Restart, node.Position));

    /// <summary>The directory that the node has in another cluster of the same name, which is formed for that, writes and has no trouble.</summary>
    private DirectoryImage Elsewhere(EstrangeStep step)
    {
        RunPlan plan = PlainPlan.Beside(_plan, _draws.Of(Concern.History, 1, ++_clusters).NextUInt64());
        var other = new SimulatedWorld(plan, new RunScript());
        foreach (SimulatedNode member in other._nodes) member.Preset([], new HardState(step.Term - 1, NodeId.None));
        other.Begin();
        TimeSpan patience = plan.Node.Raft.ElectionTimeoutMax * 100;
        other.RunUntil(patience, () => other.LeaderOr(-1) >= 0 && other.Checker.CommittedCount > 0);
        other.Perform(new ProposeStep(other.LeaderOr(0), step.Entries));
        SimulatedNode same = other._nodes[step.Node];
        other.RunUntil(other.Queue.Now + patience, () => same.Node!.AppliedIndex > step.Entries);
        other.Perform(new SaveSnapshotStep(step.Node));
        other.RunUntil(other.Queue.Now + (plan.Node.Raft.ElectionTimeoutMin * 2));
        same.Crash(Unsynced.Stays);
        return same.Copy();
    }
}
