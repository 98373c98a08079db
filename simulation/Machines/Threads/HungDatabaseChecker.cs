using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>
/// Makes one node's database hang once the faults have ended, while its application keeps writing. The backlog must stay bounded, and the store must serve that
/// node. When the thread continues, every write must get its outcome. Then a write that never ends must be canceled.
/// </summary>
internal sealed class HungDatabaseChecker(SimulatedWorld world, RunPlan plan, RecoveryDeadline deadline)
{
    /// <summary>The largest limit of a backlog that the checker tries to exceed.</summary>
    public const int SmallLimit = 16;

    /// <summary>The commands that a leader may accept before it learns that a member's backlog is full.</summary>
    private const int CommandsInFlight = 6;

    private int _unanswered;

    private IEnumerable<TransactionHost> Serving => world.Transactions!.Hosts.Where(host => IsServing(host.Node));

    /// <exception cref="StuckException">A read or a write does not end, or the backlog has outgrown its limit.</exception>
    public void Run()
    {
        Await(() => Serving.FirstOrDefault(host => host.Node.DatabaseThread!.Reader.IsWaiting) is { } stuck ? $"LIVE a read on {stuck.Node.Id} waits" : null);
        if (world.Members.Level < FeatureLevel.Seventh || Serving.ToArray() is not [_, ..] hosts) return;
        TransactionHost host = hosts[world.States.LastIndex % hosts.Length];
        SimulatedDatabaseThread thread = host.Node.DatabaseThread!;
        thread.HangsUntil = TimeSpan.MaxValue;
        Flood(host, plan.Node.OwnSession.OperationsMax);
        WriteToStore(host);
        world.Backups.Take(host.Node, isOfDirectory: false);

        // A backup that is still open would keep its pages.
        host.Node.Pages?.FinishBackups();
        thread.HangsUntil = TimeSpan.Zero;
        AwaitOutcomes(host);
        if (host.IsAlive) CancelEndless(host);
    }

    /// <summary>Sends a write that never ends. If all members are up, the time limit or the operator's cancellation must be enough to end it.</summary>
    public void CancelEndless(TransactionHost host)
    {
        LateResultChecker results = world.Machine!.LateResults!;
        (int skips, (long, long) disturbances) = (results.Skips.Count, Disturbances());
        bool areAllUp = world.Members.Members.ToArray().All(member => member.IsWitness || IsServing(world.Nodes[(int)member.Id.Value - 1]));
        Propose(host, CommandDurations.EndlessCommand);
        AwaitOutcomes(host);
        if (areAllUp && Disturbances() == disturbances && results.Skips.Skip(skips).FirstOrDefault(skip => skip.IsForced) is { } forced)
            throw new StuckException($"HUNG the endless write at entry {forced.Index} needs an operator's skip, although all members are up");

        (long, long) Disturbances() => (world.HighestTerm(), world.Nodes.ToArray().Sum(node => node.IncarnationNumber));
    }

    public void Flood(TransactionHost host, int limit)
    {
        for (int left = limit <= SmallLimit ? limit + (2 * CommandsInFlight) : 1; left > 0 && host.IsAlive; left--)
        {
            Propose(host, (byte)'h');
            world.RunFor(world.Transactions!.Options.Lease / 2);
        }

        int count = host.IsAlive ? host.Replica.Backlog!.StepsAfter(0).Count(step => step.Kind == StepKind.Command) : 0;
        if (count > limit + CommandsInFlight) throw new StuckException($"HUNG the backlog of {host.Node.Id} has {count} commands; its limit is {limit}");
    }

    private bool IsServing(SimulatedNode node) =>
        world.LeaderOr(-1) is >= 0 and var leader && SettledClusterChecker.IsServing(world, node, world.Nodes[leader]);

    private void Propose(TransactionHost host, byte command)
    {
        _unanswered++;
        host.Propose([command], (_, _) => _unanswered--);
    }

    private void AwaitOutcomes(TransactionHost host) => Await(() =>
        _unanswered > 0 && host.IsAlive ? $"LIVE a write on {host.Node.Id} has no outcome" : Settlement.AtRest(world) ? null : "LIVE not at rest");

    private void WriteToStore(TransactionHost host)
    {
        KeyValueCommand put = KeyValueCommand.Put("hung"u8, []);
        byte[] command = new byte[put.Size];
        put.Write(command);
        OperationOutcome? outcome = OperationOutcome.Unknown;
        Await(() =>
        {
            if (!host.IsAlive || outcome is OperationOutcome.Applied or OperationOutcome.StorageFull or OperationOutcome.Malformed) return null;
            if (outcome is not null) host.After(TimeSpan.Zero, Send);
            outcome = null;
            return $"LIVE a write to the store on {host.Node.Id} waits for its hung database";
        });

        void Send() => host.Node.SubmitOperation(new HostOperation(command, plan.Node.Raft.ElectionTimeoutMax * 20, (result, _) => outcome = result));
    }

    private void Await(Func<string?> findPending) => deadline.Await(() => Settlement.FindUnserved(world) ?? findPending());
}
