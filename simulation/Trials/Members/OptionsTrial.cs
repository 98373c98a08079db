using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>Options are drawn around the ends of their ranges. The first that is out of its range is refused by name, and no other.</summary>
internal static class OptionsTrial
{
    private const int Rounds = 4;

    public static void Run(DeterministicRandom random) => Run(new Dice(random.NextUInt64()), options => options.Validate());

    public static void Run(Dice dice, Action<RaftOptions> validate)
    {
        for (int round = 0; round < Rounds; round++) TryRaft(dice, validate);
        var sessions = new SessionOptions { SessionsMax = dice.Between(0, 4), RememberedRepliesMax = dice.Pick(0, 1, 2, 1 << 20, (1 << 20) + 1) };
        bool isInRange = sessions is { SessionsMax: >= 1, RememberedRepliesMax: >= 1 and <= 1 << 20 };
        bool isTaken = DiceDraws.Thrown<ArgumentException>(() => _ = new Applier(new KeyValueStore(), sessions, digestSpacing: 4)) is null;
        if (isTaken != isInRange) throw new ViolationException($"LIM {sessions} is {(isTaken ? "taken" : "refused")}");
    }

    private static void TryRaft(Dice dice, Action<RaftOptions> validate)
    {
        // Options before this one are well inside, so that later ones get their turn.
        int first = dice.Next(11), position = 0;
        string? wrong = null;
        var shortest = new TimeSpan(Draw("ElectionTimeoutMin", 1, long.MaxValue, 21_000 * dice.Between(1, 500), edge: 0));
        long leaseEnd = new RaftOptions { ElectionTimeoutMin = shortest }.LeaseDurationMax.Ticks, half = shortest.Ticks / 2;
        var options = new RaftOptions
        {
            ElectionTimeoutMin = shortest,
            ElectionTimeoutMax = new(Draw("ElectionTimeoutMax", shortest.Ticks + 1, long.MaxValue, 2 * shortest.Ticks, shortest.Ticks)),
            HeartbeatInterval = new(Draw("HeartbeatInterval", 1, half - 1, half / 2, dice.Pick(0, half))),
            LeaseDuration = new(Draw("LeaseDuration", long.MinValue, leaseEnd - 1, half, leaseEnd)),
            AppendEntriesMax = (int)Positive("AppendEntriesMax"),
            AppendBytesMax = (int)Positive("AppendBytesMax"),
            InflightMessagesMax = (int)Positive("InflightMessagesMax"),
            InflightBytesMax = Positive("InflightBytesMax"),
            StaleLearnerTimeout = new(Positive("StaleLearnerTimeout")),
            LearnerLagMax = Draw("LearnerLagMax", 0, long.MaxValue, 100, edge: 0),
        };
        string? named = DiceDraws.Thrown<ArgumentException>(() => validate(options))?.ParamName;
        if (named != wrong) throw new ViolationException($"LIM {named ?? "nothing"} is refused, and {wrong ?? "nothing"} is out of range in {options}");

        long Positive(string name) => Draw(name, 1, long.MaxValue, 100, edge: 0);

        long Draw(string name, long min, long max, long inside, long edge)
        {
            long value = position++ < first || dice.OneIn(4) ? inside : edge + dice.Between(-1, 1);
            if (value < min || value > max) wrong ??= name;
            return value;
        }
    }
}
