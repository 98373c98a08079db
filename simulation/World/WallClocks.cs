using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.World;

/// <summary>
/// The nodes' wall clocks. In a run whose monotonic clocks drift, the wall clocks differ by some milliseconds, and up to two are
/// wrong: such a clock steps a few times in the run, between the true date and dates that are hours to years before or after it.
/// </summary>
internal sealed class WallClocks
{
    /// <summary>The true date at which every run begins: 1 January 2030.</summary>
    public const long StartMs = 1_893_456_000_000;

    /// <summary>The maximum difference between a correct clock and the true date.</summary>
    public const long SkewMsMax = 40;

    private const long HourMs = 3_600_000;

    private readonly RandomStreams _streams;
    private readonly long[] _skewsMs;
    private readonly int _firstWrong;
    private readonly TimeSpan _stepInterval;

    public WallClocks(RunPlan plan)
    {
        (_streams, _skewsMs) = (new RandomStreams(plan.Seed), new long[plan.NodeCount]);
        if (plan.Clocks.Drift == 0) return;
        DeterministicRandom random = _streams.Of(Concern.WallClocks);
        WrongCount = random.Chance(0.7) ? 1 : random.Chance(0.5) ? 2 : 0;
        _firstWrong = (int)random.Next(plan.NodeCount);
        _stepInterval = plan.Node.Raft.ElectionTimeoutMax * random.Between(1, 20);
        for (int i = 0; i < _skewsMs.Length; i++) _skewsMs[i] = random.Between(0, 2 * SkewMsMax) - SkewMsMax;
    }

    public int WrongCount { get; }

    public static long TrueDateMsAt(TimeSpan at) => StartMs + (at.Ticks / TimeSpan.TicksPerMillisecond);

    /// <summary>Returns the date that a node's wall clock shows at a true time.</summary>
    public long DateMsAt(int node, TimeSpan at)
    {
        long dateMs = TrueDateMsAt(at) + _skewsMs[node];
        if ((node - _firstWrong + _skewsMs.Length) % _skewsMs.Length >= WrongCount) return dateMs;
        DeterministicRandom random = _streams.Of(Concern.WallClocks, node + 1, at.Ticks / _stepInterval.Ticks);
        return random.Chance(0.2) ? dateMs : dateMs + ((random.Chance(0.5) ? HourMs : -HourMs) << (int)random.Between(1, 16));
    }
}
