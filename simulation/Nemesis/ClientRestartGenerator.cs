using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>Randomly decides when clients restart, and which ones. It uses its own random stream, so that the seed's other decisions are unaffected.</summary>
internal sealed class ClientRestartGenerator(RunPlan plan, SimulatedWorld world)
{
    /// <summary>Passed in place of a node when the restart was scheduled at a random time, and not in response to an event at a node.</summary>
    private const int AnyTime = -1;

    private readonly RandomStreams _streams = new(plan.Seed);
    private long _pauses;
    private long _moments;
    private long _restarts;

    public void ScheduleNext()
    {
        if (plan.Faults.ClientRestarts == 0) return;
        DeterministicRandom random = _streams.Of(Concern.ClientRestart, 0, ++_pauses);
        Schedule(random.Between(new TimeSpan(1), plan.Faults.Interval * 2 / plan.Faults.ClientRestarts), AnyTime);
    }

    /// <summary>
    /// May schedule a restart at a moment when an operation's outcome has just been decided or has become uncertain, and its client does not know yet.
    /// </summary>
    public void OnMoment(Moment moment, int node)
    {
        double probability = plan.Faults.ClientRestarts * moment switch
        {
            Moment.Commit or Moment.Answer => 0.03,
            Moment.FirstCommit or Moment.Elected or Moment.HandOver or Moment.Ended => 0.5,
            _ => 0,
        };
        if (probability == 0 || world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.ClientRestart, 1, ++_moments);
        if (random.Chance(probability)) Schedule(new TimeSpan(1), node);
    }

    /// <summary>Restarts a client. It usually prefers one that is waiting for the given node, or else for any node.</summary>
    public void OnDue(int node)
    {
        if (world.IsSettled) return;
        if (node == AnyTime) ScheduleNext();
        DeterministicRandom random = _streams.Of(Concern.ClientRestart, 2, ++_restarts);
        SimulatedClient[] clients = [.. world.Clients.ToArray().Where(client => client is { Native: null, Latest: not null })];
        if (random.Chance(0.8)) clients = Prefer(Prefer(clients, client => client.IsBusy), client => client.AskedNode == node);
        if (clients.Length > 0) world.Perform(new RestartClientStep(clients[random.Next(clients.Length)].Index));
    }

    private static SimulatedClient[] Prefer(SimulatedClient[] clients, Predicate<SimulatedClient> isWanted) =>
        Array.FindAll(clients, isWanted) is { Length: > 0 } wanted ? wanted : clients;

    private void Schedule(TimeSpan delay, int node) => world.Queue.FirstAfter(delay, new SimulationEvent(EventKind.ClientRestarts, Number: node));
}
