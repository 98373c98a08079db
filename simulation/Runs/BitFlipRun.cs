using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Runs in which one bit flips anywhere in the data directory of one of three nodes, under load and crashes. Wherever the bit is, no client may get a wrong
/// response, and nothing acknowledged may be lost. At the end, either the corruption is gone from the disk or the node has failed to start.
/// </summary>
internal static class BitFlipRun
{
    /// <summary>Runs a seed.</summary>
    public static BitFlipResult Run(ulong seed)
    {
        RunPlan plan = BitFlipPlan.Create(seed);
        var world = new SimulatedWorld(plan, script: null);
        var outcome = BitFlipOutcome.None;
        string file = "";
        RunResult run = Simulator.RunAndCheck(world, plan, RunPhases);
        return new BitFlipResult(run, outcome, file);

        Ending RunPhases()
        {
            DeterministicRandom random = new RandomStreams(seed).Of(Concern.BitFlip, subject: 1);
            world.Begin();
            world.RunUntil(TimeSpan.FromMilliseconds(random.Between(300, 1200)));
            SimulatedNode node = world.Nodes[(int)random.Next(world.Nodes.Length)];
            file = FlipBit(node, ref random);
            if (file.Length > 0) outcome = OutcomeOf(node);

            // The bit is found by an immediate restart, by the scrubber, or by the restart at the end. Meanwhile, the other nodes crash and restart.
            if (random.Chance(0.5)) Crash(node, ref random);
            for (long crashes = random.Next(3); crashes > 0; crashes--)
            {
                world.RunUntil(world.Queue.Now + TimeSpan.FromMilliseconds(random.Between(1, 200)));
                SimulatedNode other = world.Nodes[(int)random.Next(world.Nodes.Length)];
                if (other != node && other.Node is not null) Crash(other, ref random);
            }

            world.RunUntil(plan.SafetyPhase);
            if (node.Node is not null) Crash(node, ref random);
            world.RunUntil(plan.SafetyPhase + TimeSpan.FromMilliseconds(200));
            Ending ending = Phases.Finish(world, plan);
            if (ending.Verdict != RunVerdict.Passed || node.IsBroken || node.FindCorruption() is not { Length: > 0 } left) return ending;
            return Ending.StuckIf($"ROT {node.Id} has restarted since a bit of {file} was flipped, but corruption remains: {left}");
        }

        void Crash(SimulatedNode node, ref DeterministicRandom random)
        {
            // With memory-first persistence, a power loss would lose more than the bit, so only processes crash in those runs.
            bool isPowerLoss = plan.Disk.Flush is null && random.Chance(0.5);
            world.Perform(new CrashStep(node.Position, isPowerLoss ? Unsynced.Shuffled : Unsynced.Stays, TimeSpan.FromMilliseconds(random.Between(1, 100))));
        }
    }

    /// <summary>
    /// Flips one bit. Half of the runs first choose a file uniformly, regardless of its size. Independently, half of the runs flip only a bit in a nonzero
    /// byte.
    /// </summary>
    /// <returns>The name of the file, or an empty string if there was no bit to flip.</returns>
    private static string FlipBit(SimulatedNode node, ref DeterministicRandom random)
    {
        string[] names = [.. node.Disk.Shown().Order(StringComparer.Ordinal)];
        if (random.Chance(0.5) && names.Length > 0) names = [names[random.Next(names.Length)]];
        bool isWritten = random.Chance(0.5);
        (string Name, int Offset)[] places =
        [
            .. names.SelectMany(name => node.Disk.Peek(name).Select((content, offset) => (name, offset, content)))
                .Where(place => place.content != 0 || !isWritten).Select(place => (place.name, place.offset)),
        ];
        if (places.Length == 0) return "";
        (string file, int at) = places[random.Next(places.Length)];
        node.FlipBit(file, at, (int)random.Next(8));
        return file;
    }

    private static BitFlipOutcome OutcomeOf(SimulatedNode node)
    {
        (DiskFinding finding, string corruption) = node.TryStart();
        return finding switch
        {
            DiskFinding.Unusable => BitFlipOutcome.Refused,
            DiskFinding.Corrupted => BitFlipOutcome.FetchedBack,
            _ => corruption.Length == 0 ? BitFlipOutcome.Harmless : BitFlipOutcome.PutRight,
        };
    }
}
