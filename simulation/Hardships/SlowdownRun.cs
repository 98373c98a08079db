using System.Globalization;
using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Hardships;

/// <summary>
/// The end of a run with <see cref="Hardship.SlowCommands"/>. Embedded callers send fast commands until their nodes' windows are full, and then every command
/// takes <see cref="ApplicationPlan.SlowCallMax"/>. There must be no election, and every caller must get an exact outcome by its deadline.
/// </summary>
internal sealed class SlowdownRun(SimulatedWorld world, RunPlan plan)
{
    private const string Counter = "burst";

    /// <summary>The callers of each sending node. They are more than its largest window.</summary>
    private const int Callers = 1200;

    /// <summary>After the slowdown, so many new commands arrive at each sending node per step, and compete with the retries of earlier ones.</summary>
    private const int ArrivalsPerStep = 3;

    /// <summary>A command is retried after each forward timeout, until its own timeout ends.</summary>
    private const int AttemptsMax = 3;

    /// <summary>The worst backlog while other nodes join a single sender.</summary>
    private const int BacklogInTransition = 1408;

    /// <summary>The log also has a few entries of the nodes themselves.</summary>
    private const int InternalEntries = 10;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5), Step = TimeSpan.FromMilliseconds(10);

    private readonly int[] _inFlight = new int[plan.NodeCount];
    private readonly int[] _applied = new int[plan.NodeCount];
    private readonly Senders _senders = SendersOf(plan.Seed);
    private int _sent;
    private long _largestBacklog;

    private enum Senders
    {
        One,
        All,

        /// <summary>One node has the largest window, and the others start to send at the moment of the slowdown.</summary>
        OthersJoin,
    }

    /// <summary>Returns the worst backlog and the longest time per command that the state machine guide promises for a seed's senders.</summary>
    public static (int Backlog, TimeSpan CommandTime) PromiseFor(ulong seed) => SendersOf(seed) switch
    {
        Senders.One => (896, TimeSpan.FromMilliseconds(5)),
        Senders.All => (768, TimeSpan.FromMilliseconds(6)),
        _ => (BacklogInTransition, TimeSpan.FromMilliseconds(3)),
    };

    public Ending Run()
    {
        foreach (SimulatedClient client in world.Clients) client.SetGoal(0);
        if (!ComesToRest()) return Ending.StuckIf($"LIVE not at rest before the commands: {Phases.Describe(world)}");
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Hardship, 6);
        SimulatedNode[] all = [.. world.Nodes.ToArray().Where(world.TakesPart)];
        SimulatedNode[] first = _senders == Senders.All ? all : [all[random.Next(all.Length)]];
        (long term, long fastCommands) = (world.HighestTerm(), random.Between(2400, 3000));

        // The leader's commands are applied first, so it counts as a single sender until the followers have been sending for a few round trips.
        while (first.Any(node => _applied[node.Position] < fastCommands / first.Length) && world.HighestTerm() == term) SendAndWait(first, Callers);
        JudgeBacklog(BacklogInTransition);
        (world.AreCommandsSlow, _largestBacklog) = (true, 0);
        SimulatedNode[] senders = _senders == Senders.One ? first : all;
        SendAndWait(senders, Callers);
        TimeSpan slowedAt = world.Queue.Now;
        while (world.Queue.Now < slowedAt + (plan.Node.ForwardTimeout / 2)) SendAndWait(senders, ArrivalsPerStep);

        // Retries are in the log from here on. They take no time to apply, so they are not part of the backlog.
        JudgeBacklog(PromiseFor(plan.Seed).Backlog);
        while (world.Queue.Now < slowedAt + RequestTimeout) SendAndWait(senders, ArrivalsPerStep);
        bool isAtRest = ComesToRest();
        if (world.HighestTerm() != term)
            throw new ViolationException($"SLOW slow commands have caused an election: term {term} has become {world.HighestTerm()}");
        if (!isAtRest) return Ending.StuckIf($"LIVE not at rest after slow commands: {Phases.Describe(world)}");
        JudgeCount(all);
        Phases.CompareDigests(world);
        return Ending.StuckIf(Phases.JudgeHistory(world));
    }

    private static Senders SendersOf(ulong seed) => (Senders)new Draws(seed).Of(Concern.Hardship, 5).Next(Enum.GetValues<Senders>().Length);

    private bool ComesToRest() => world.RunUntil(
        world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 60), () => _inFlight.Sum() == 0 && world.LeaderOr(-1) >= 0 && Phases.AtRest(world));

    private void SendAndWait(SimulatedNode[] senders, int commandsMax)
    {
        foreach (SimulatedNode node in senders)
        {
            for (int left = Math.Min(commandsMax, Callers - _inFlight[node.Position]); left > 0; left--) Send(node);
        }

        TimeSpan end = world.Queue.Now + Step;
        world.RunUntil(end, () =>
        {
            if (world.LeaderOr(-1) is >= 0 and var position && world.Nodes[position].Node is { } leader)
                _largestBacklog = Math.Max(_largestBacklog, leader.Raft.Log.LastIndex - leader.AppliedIndex);
            return false;
        });
        world.AdvanceTo(end);
    }

    private void Send(SimulatedNode node)
    {
        (int number, TimeSpan sentAt) = (++_sent, world.Queue.Now);
        _inFlight[node.Position]++;
        world.Floods.Expect(AttemptsMax);
        node.SubmitOperation(WorkloadCommand.Add(Encoding.UTF8.GetBytes(Counter), Encoding.UTF8.GetBytes($"{Counter}{number}")), RequestTimeout, outcome =>
        {
            _inFlight[node.Position]--;
            if (outcome == OperationOutcome.Applied) _applied[node.Position]++;
            bool isExact = outcome == OperationOutcome.Applied || (outcome == OperationOutcome.Overloaded && world.AreCommandsSlow);
            TimeSpan took = world.Queue.Now - sentAt;
            if (!isExact || took > RequestTimeout)
                throw new ViolationException($"SLOW command {number} at {node.Id} has the outcome {outcome} after {took.TotalSeconds:F3} s");
        });
    }

    private void JudgeBacklog(int limit)
    {
        world.Contents.Reach(Quantity.CommandBacklog, _largestBacklog);
        if (_largestBacklog > limit + InternalEntries)
            throw new ViolationException($"SLOW the leader had a backlog of {_largestBacklog} entries, and the limit is {limit}");
    }

    private void JudgeCount(SimulatedNode[] nodes)
    {
        foreach (SimulatedNode node in nodes)
        {
            if (node.ValueOf(Counter) is var count && count != _applied.Sum().ToString(CultureInfo.InvariantCulture))
                throw new ViolationException($"SLOW {node.Id} has applied {count} commands, and callers were told of {_applied.Sum()}");
        }
    }
}
