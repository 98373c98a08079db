using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Schedules the slow readers of one incarnation of a node. They run just before the node's passes and have no events of their own, so a scenario reproduces
/// them from its seed alone.
/// </summary>
internal sealed class SlowReaders(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    /// <summary>The longest pause, in election timeouts. It is long enough for a compaction and several checkpoints.</summary>
    private const int PauseTimeoutsMax = 4;

    private readonly (SlowReader? Reader, TimeSpan Pause, TimeSpan DueAt)[] _places = new (SlowReader?, TimeSpan, TimeSpan)[plan.Views.Readers];
    private long _ordinal;

    /// <summary>
    /// Advances the readers whose pause has ended, and starts new ones. After the faults have ended, all readers run to completion, so that the leftover check
    /// can find a page that remains although no view needs it.
    /// </summary>
    public void BeforePass()
    {
        foreach (ref (SlowReader? Reader, TimeSpan Pause, TimeSpan DueAt) place in _places.AsSpan())
        {
            while (place.Reader is { } reader && (world.IsSettled || world.Queue.Now >= place.DueAt))
            {
                place.DueAt = world.Queue.Now + place.Pause;
                if (!reader.ReadPiece()) place.Reader = null;
            }

            bool isReadable = node.Store.Newest is { Header.HasHistory: true, IsReleased: false };
            if (place.Reader is not null || world.IsSettled || !isReadable || !node.MustMatchModel) continue;
            DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.SlowReaders, ((long)node.IncarnationNumber << 8) + node.Position, ++_ordinal);
            TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
            TimeSpan pause = random.Between(timeout / 8, timeout * PauseTimeoutsMax);
            place = (new SlowReader(node, world.Contents, ref random), pause, world.Queue.Now + pause);
        }
    }
}
