using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Processes of two peers dial and hang up. A connection is over just when a descendant of its process has dialed, or the process itself.</summary>
internal static class PeerConnectionsTrial
{
    public static void Run(DeterministicRandom random) => Run(new Chooser(random), new PeerConnections<object>());

    public static void Run(Chooser draw, PeerConnections<object> connections)
    {
        List<Dial> made = [];
        List<Dial> open = [];
        for (int step = 0; step < 20; step++)
        {
            if (made.Count > 0 && draw.Chance(0.4))
            {
                Dial ended = made[draw.Below(made.Count)];
                connections.Remove(ended.Peer, ended);
                open.Remove(ended);
                continue;
            }

            var peer = new NodeId((uint)draw.Between(1, 2));
            var dial = new Dial(step, peer, new NodeIdentity(draw.OneOf(1u, 1u, 2u)), (uint)draw.Between(1, 3), draw.Chance(0.3));
            HashSet<object> over = [];
            bool isOnly = connections.Add(dial.Peer, Chooser.Stamp(dial.Directory, dial.Starts, dial.IsForked), dial, over);
            Holds(over.SetEquals(open.FindAll(dial.Follows)), "IDN: a greeting ends the connections of its own life and of those before, and no other");
            open.RemoveAll(dial.Follows);
            Same(isOnly, !open.Exists(other => other.Peer == dial.Peer), "IDN: a second process of a peer is noticed");
            made.Add(dial);
            open.Add(dial);
        }
    }

    private sealed record Dial(int Number, NodeId Peer, NodeIdentity Directory, uint Starts, bool IsForked)
    {
        public bool Follows(Dial other) =>
            other.Peer == Peer && other.Directory == Directory && other.Starts <= Starts && (other.Starts == 1 || other.IsForked == IsForked);
    }
}
