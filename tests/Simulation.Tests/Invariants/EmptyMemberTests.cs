using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Runs;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class EmptyMemberTests
{
    private const string Wiped = "wipe n3 for 1ms; until n3 replaced";
    private const string Led = "until n1 leads; wait 200ms";

    [Fact]
    public void A_leader_that_replaces_a_member_too_soon_or_without_the_setting_is_detected()
    {
        AssertViolation("RPL", "although the setting is off", () => Replace(new Stage(Wiped, "forming yes", Led), 3));
        AssertViolation("RPL", "after its disk was wiped", () => Replace(new Stage(Wiped, "forming yes, replace-empty 60s", Led), 3));
        AssertViolation("RPL", "has always run on the directory", () => Replace(new Stage(Wiped, "forming yes, replace-empty 60s", Led), 2));
        AssertViolation("RPL", "whose directory holds", () => Replace(new Stage($"{Wiped}; wait 3s", "forming yes, replace-empty 1s", Led), 3));

        static void Replace(Stage stage, int node)
        {
            MembershipChange change = new(stage[node].Id, MembershipTarget.Learner) { NewDirectory = stage.Raft(node).Stamp };
            EmptyMemberChecker.OnProposed(stage.World, stage.Plan, stage[1], new ChangeProposed([change], Order: null, stage.Raft(1).Membership));
        }
    }

    [Fact]
    public void An_empty_member_that_does_not_regain_its_vote_is_detected()
    {
        Assert.Null(Find(Wiped));
        AssertViolation("LIVE", "not replaced automatically", Find($"{Wiped}; drop n1>n3 AppendRequest"));

        static string? Find(string lines) => new Stage(lines, "forming yes, replace-empty 1s", Led).Pending(EmptyMemberOutcomeChecker.FindUnreplaced);
    }
}
