using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Backups;

/// <summary>
/// Restores the backups of a run, and checks that each one produces the model's state, that a cluster forms from it, and that no node mixes two histories (Z6).
/// </summary>
internal sealed class RestoreChecker(SimulatedWorld world, RunPlan plan)
{
    private long _clusters;

    /// <summary>
    /// Checks all backups after the run has ended. A node that still has its data directory from the old cluster is also started in
    /// the cluster that is restored from the last backup. The old cluster cannot use that node afterwards.
    /// </summary>
    public void CheckAll()
    {
        world.Backups.Drills.CheckAll();
        for (int number = 0; number < world.Backups.Count; number++) Check(world.Backups[number], addsOldNode: number == world.Backups.Count - 1);
    }

    public void Check(Backup backup, bool addsOldNode) => WithRestoredCluster(backup, cluster =>
    {
        DeterministicRandom random = NextStream();
        cluster.CheckCorruptedFiles();
        int skippedPosition = cluster.VoterCount > 1 ? (int)random.Next(cluster.VoterCount) : -1;
        StartAllBut(cluster, skippedPosition);
        if (skippedPosition < 0)
        {
            cluster.Form();
            cluster.EndCalls();
            return;
        }

        // The old node either is present before the new cluster has formed, which prevents it from forming, or returns afterwards.
        addsOldNode = addsOldNode && MayStartInRestoredCluster(world.Nodes[skippedPosition]);
        if (!addsOldNode || random.Chance(0.7))
        {
            // A node that is started although its restore was interrupted gets the state from the others.
            cluster.Interrupt(skippedPosition);
            cluster.Start(skippedPosition);
            cluster.Form();
            cluster.EndCalls();
        }

        if (!addsOldNode) return;
        cluster.RunOnOldDirectory(skippedPosition, world.Nodes[skippedPosition].Copy());
        world.Contents.RecordMax(Quantity.MixedHistories, world.Contents[Quantity.MixedHistories] + 1);
    });

    /// <summary>
    /// Checks that a backup forms a cluster with the state that its entries produce. The backup's state machine may still have commands to apply.
    /// </summary>
    /// <param name="backup">A backup produced by replaying the archive.</param>
    /// <param name="lacksReplies">
    /// Whether the restore tool ran without a service's code, in which case the sessions record that service's calls as deferred.
    /// </param>
    public void CheckState(Backup backup, bool lacksReplies) => WithRestoredCluster(backup, cluster =>
    {
        for (int position = 0; position < cluster.VoterCount; position++) cluster.Restore(position);
        cluster.StartAlone(0, lacksReplies);
        for (int position = 1; position < cluster.VoterCount; position++) cluster.Start(position);
        cluster.Form();
    });

    /// <summary>Returns the data directory that a node gets by restoring the latest backup.</summary>
    /// <param name="position">The position of the node in the cluster.</param>
    /// <param name="isFormed">Whether all other voters are restored too, and form a cluster with the node.</param>
    public DirectoryImage MakeDirectory(int position, bool isFormed)
    {
        DirectoryImage? made = null;
        WithRestoredCluster(world.Backups[world.Backups.Count - 1], cluster =>
        {
            if (isFormed && position < cluster.VoterCount)
            {
                StartAllBut(cluster, -1);
                cluster.Form();
            }
            else
            {
                cluster.Restore(position);
            }

            made = cluster.TakeDirectory(position);
        });
        world.Contents.Add(Quantity.MixedHistories);
        return made!;
    }

    private static void StartAllBut(RestoredCluster cluster, int skippedPosition)
    {
        foreach (int position in Enumerable.Range(0, cluster.VoterCount).Where(position => position != skippedPosition))
        {
            cluster.Restore(position);
            cluster.StartRestored(position);
        }
    }

    /// <summary>
    /// Returns true if a node of the old cluster may be added to a restored cluster. It must start there as it would in the old cluster, and must be unable to
    /// become leader by itself.
    /// </summary>
    private bool MayStartInRestoredCluster(SimulatedNode node) =>
        node is { HasOwnDirectory: true, IsWitness: false, IsMissingAcknowledgedData: false, Durable.LastIndex: > 0 } && world.Divergence.WrongCount == 0
        && world.TakesPart(node) && !world.Checker.IsAlone(node.Id, node.Durable);

    private void WithRestoredCluster(Backup backup, Action<RestoredCluster> use)
    {
        try
        {
            use(new RestoredCluster(plan, backup, NextStream(), world.Machine, world.Preformed));
        }
        catch (ViolationException broken) when (!broken.Message.StartsWith("BAK", StringComparison.Ordinal))
        {
            throw new ViolationException($"BAK in a cluster that is restored from {backup}: {broken.Message}", broken.InnerException);
        }
    }

    private DeterministicRandom NextStream() => new RandomStreams(plan.Seed).Of(Concern.Restore, ++_clusters);
}
