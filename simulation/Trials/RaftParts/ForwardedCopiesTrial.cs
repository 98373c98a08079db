using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Forwarded commands come late and twice, and some are refused (X4). The model remembers every one of a term.</summary>
internal static class ForwardedCopiesTrial
{
    private const int RangesRemembered = 1024;

    public static void Run(DeterministicRandom random) => Run(new Chooser(random), new ForwardedCopies());

    public static void Run(Chooser draw, ForwardedCopies copies)
    {
        List<(NodeId From, ulong Id, bool IsRefused)> noted = [];
        long term = 1;
        int ranges = draw.Chance(0.05) ? RangesRemembered - draw.Below(3) : 0;
        for (ulong range = 0; range < (ulong)ranges; range++) copies.Note(new NodeId(3), range << 32, term);
        for (int step = 0; step < 30; step++)
        {
            if (draw.Chance(0.1))
            {
                (term, ranges) = (term + 1, 0);
                noted.Clear();
            }

            var from = new NodeId((uint)draw.Between(1, 2));
            ulong id = (ulong)((draw.Between(0, 1) << 32) + draw.Between(0, 4));
            List<(NodeId From, ulong Id, bool IsRefused)> ofRange = noted.FindAll(other => other.From == from && other.Id >> 32 == id >> 32);
            ForwardedCopy due = ofRange.Exists(other => other.IsRefused && other.Id >= id) ? ForwardedCopy.Barred
                : ofRange.Exists(other => other.Id >= id) || (ofRange.Count == 0 && ranges == RangesRemembered) ? ForwardedCopy.Later
                : ForwardedCopy.First;
            Same(copies.Note(from, id, term), due, "OWN: a copy of a command is known for one, and that of a refused command is barred");
            if (due != ForwardedCopy.First) continue;
            if (ofRange.Count == 0) ranges++;
            noted.Add((from, id, draw.Chance(0.3)));
            if (noted[^1].IsRefused) copies.Bar(from, id);
        }
    }
}
