using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Trials.Members;
using DEngine.Simulation.Trials.StateMachines;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>The trials of members and state machines pass the engine, and fail a part that is not what their models are told.</summary>
public sealed class MemberTrialTests
{
    [Fact]
    public void The_engine_passes_every_trial()
    {
        Action<DeterministicRandom>[] trials =
        [
            OptionsTrial.Run, MembershipTrial.Run, LeaderTrial.Run, AddressTrial.Run, OrderClientTrial.Run, ComparisonTrial.Run, ApplierTrial.Run,
            TreeTrial.Run, MachineSetTrial.Run, StateShapeTrial.Run, RoundTripTrial.Run, JsonMachineTrial.Run,
        ];
        for (ulong seed = 1; seed <= 20; seed++) Array.ForEach(trials, trial => trial(new DeterministicRandom(seed)));
    }

    [Fact]
    public void Options_that_are_not_checked_fail() => Red("LIM", dice => OptionsTrial.Run(dice, _ => { }));

    [Fact]
    public void Other_members_than_were_given_fail() =>
        Red("MEM", dice => MembershipTrial.JudgeAnswers(PlainMembers.Draw(dice), PlainMembers.Draw(dice).Build(), dice));

    [Fact]
    public void A_leader_that_promotes_a_learner_which_lags_fails_each_judge()
    {
        Red("MEM", dice => Lead(dice, lone => new ChangeJudge(lone).Step));
        Red("OPR", dice => Lead(dice, lone => new ServedOrderJudge(lone, new ChangeJudge(lone)).Step));
        Red("OPR", dice => Lead(dice, lone => new PromotionJudge(lone, new ChangeJudge(lone)).Step));
        Red("RPL", dice => Lead(dice, lone => new ReplacementStepJudge(lone, new ChangeJudge(lone)).Step));
    }

    [Fact]
    public void A_leader_that_tells_its_members_twice_fails() => Red("MEM", dice => Lead(dice, lone => () =>
        lone.Raft.Effects.Events.Add(new MembershipEvent(MembershipStage.InEffect, lone.Raft.Membership, 0))));

    [Fact]
    public void A_node_that_keeps_guests_and_requests_too_long_fails()
    {
        static RaftOptions Slower(RaftOptions options) =>
            options with { ElectionTimeoutMin = options.ElectionTimeoutMin * 2, ElectionTimeoutMax = options.ElectionTimeoutMax * 2 };
        Red("OPR", dice => new AddressTrial(new LoneRaft(dice, mayLead: false, Slower)).Drive());
        Red("OPR", dice => new OrderClientTrial(new LoneRaft(dice, mayLead: false, Slower)).Drive());
    }

    [Fact]
    public void A_node_that_takes_too_few_digests_for_a_majority_fails() => Red("DIG", dice => new ComparisonTrial(dice, voters: 3, modelVoters: 4).Drive());

    [Fact]
    public void A_smaller_window_and_smaller_leaves_fail()
    {
        Red("STORE", dice => new ApplierTrial(dice, skew: 1).Drive());
        Red("STORE", dice => TreeTrial.Run(dice, slots: 4, promisedSlots: 16));
    }

    [Fact]
    public void Names_types_values_and_commands_that_are_misjudged_fail()
    {
        Red("OWN", dice => MachineSetTrial.TryNames(dice, _ => new byte[9]));
        Red("OWN", dice => StateShapeTrial.Run(dice, _ => { }));
        Red("OWN", _ => RoundTripTrial.Judge(1, 2, path: null));
        Red("OWN", _ => JsonMachineTrial.JudgeEncoding(new JsonMachineTrial.Setting(), [.. "{\"Count\":0,\"Needed\":0}...."u8]));
    }

    private static void Lead(Dice dice, Func<LoneRaft, Action> judge)
    {
        var lone = new LoneRaft(dice, mayLead: true, options => options with { LearnerLagMax = 100 });
        new LeaderTrial(lone).Drive(judge(lone));
    }

    private static void Red(string tag, Action<Dice> trial) => Assert.StartsWith(tag, Assert.Throws<ViolationException>(() =>
    {
        for (ulong seed = 1; seed <= 20_000; seed++) trial(new Dice(seed));
    }).Message, StringComparison.Ordinal);
}
