using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.Recovery;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>Each trial of recovery passes the engine, and fails by <see cref="RecoveryPromise"/> when the engine seems to leave something out.</summary>
public sealed class RecoveryTrialTests
{
    [Theory]
    [InlineData(RecoveryStage.MajorityLost)]
    [InlineData(RecoveryStage.LossAccepted)]
    [InlineData(RecoveryStage.LossOrdered)]
    [InlineData(RecoveryStage.HeldByLearner)]
    [InlineData(RecoveryStage.MembersMissing)]
    public void A_node_without_a_leader_must_tell_what_it_concludes(RecoveryStage stage) =>
        GreenThenRed(LossTrial.Run, random => LossTrial.Run(random, Hides(stage)));

    [Theory]
    [InlineData(RecoveryStage.Ended)]
    [InlineData(RecoveryStage.Abandoned)]
    public void A_node_that_comes_back_must_recover_or_be_abandoned(RecoveryStage stage) =>
        GreenThenRed(ReturnTrial.Run, random => ReturnTrial.Run(random, Hides(stage)));

    [Theory]
    [InlineData(RecoveryStep.Target)]
    [InlineData(RecoveryStep.Contradiction)]
    public void A_leader_must_answer_peers_that_do_not_count(RecoveryStep step) =>
        GreenThenRed(CountingTrial.Run, random => CountingTrial.Run(random, said => said is RecoveryNotice notice && notice.Step == step));

    [Fact]
    public void Entries_that_fit_must_be_put_back() => GreenThenRed(PutBackTrial.Run, random => PutBackTrial.Run(random, Hides(RecoveryStage.Filled)));

    [Fact]
    public void A_node_must_go_on_asking_for_what_its_gaps_lack() =>
        GreenThenRed(GapTrial.Run, random => GapTrial.Run(random, said => said is FillRequest { Anchor.Index: 3 }));

    [Fact]
    public void A_start_must_say_that_it_lacks_a_snapshot() => GreenThenRed(
        JoiningTrial.Run, random => JoiningTrial.Run(random, found => found with { Storage = found.Storage with { Recovery = RecoveryReason.None } }));

    private static Predicate<object> Hides(RecoveryStage stage) => told => told is RecoveryEvent happened && happened.Stage == stage;

    private static void GreenThenRed(Action<DeterministicRandom> trial, Action<DeterministicRandom> misled)
    {
        Repeat(trial, times: 200);
        Assert.StartsWith("REC", Assert.Throws<ViolationException>(() => Repeat(misled, times: 5000)).Message, StringComparison.Ordinal);
    }

    private static void Repeat(Action<DeterministicRandom> trial, ulong times)
    {
        for (ulong seed = 1; seed <= times; seed++) trial(new DeterministicRandom(seed));
    }
}
