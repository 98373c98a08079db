using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>Flips one bit anywhere on one of three disks. <c>make bit-flips</c> does five thousand such runs.</summary>
[Trait("Size", "Medium")]
public sealed class BitFlipRunTests
{
    [Fact]
    public void A_flipped_bit_loses_no_data_and_is_either_harmless_or_repaired()
    {
        var outcomes = new HashSet<BitFlipOutcome>();
        var files = new HashSet<string>();
        HashSet<string> kinds = [".log", ".snap", "hard-state", "identity"];
        for (ulong seed = 1; seed <= 100 && (seed <= 20 || outcomes.Count < 2 || !files.IsSupersetOf(kinds)); seed++)
        {
            BitFlipResult result = BitFlipRun.Run(seed);
            Assert.True(result.Run.Verdict == RunVerdict.Passed, $"{result.Run}");
            Assert.True(result.Run.Operations > 50, $"{result.Run}");
            outcomes.Add(result.Outcome);
            files.Add(Path.GetExtension(result.File) is { Length: > 0 } extension ? extension : result.File);
        }

        Assert.Equal([BitFlipOutcome.Harmless, BitFlipOutcome.PutRight], outcomes.Order());
        Assert.Superset(kinds, files);
    }

    [Fact]
    public void The_same_seed_produces_the_same_run() => Assert.Equal(BitFlipRun.Run(7).Run.TraceHash, BitFlipRun.Run(7).Run.TraceHash);
}
