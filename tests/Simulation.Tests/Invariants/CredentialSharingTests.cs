using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Log;
using DEngine.Simulation.Scenarios.Steps;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>A credential that one simulated node has verified is known to the other nodes when its clients connect to them.</summary>
public sealed class CredentialSharingTests
{
    private const long LifetimeMs = 4000;

    [Theory]
    [InlineData("")]
    [InlineData("addresses yes")]
    public void A_password_is_known_everywhere_after_each_node_has_crashed_in_turn(string settings)
    {
        Stage stage = Secured(settings);
        CredentialProof password = ProofOf(stage, CredentialProof.NoEnd);
        stage.Node(2).CredentialSharing.Add(password);

        foreach (int node in (int[])[2, 1, 3])
        {
            Run(stage, Ms(100));
            stage.World.Perform(new CrashStep(node - 1, Unsynced.Lost, Down: Ms(500)));
            Run(stage, Ms(7000));
            Assert.All([1, 2, 3], number => Assert.True(ProofsAt(stage, number).Knows(password)));
        }
    }

    [Fact]
    public void A_token_is_valid_at_every_node_for_its_lifetime_after_each_use_and_then_expires_permanently()
    {
        Stage stage = Secured();
        CredentialProof token = ProofOf(stage, NowMs(stage) + LifetimeMs);
        foreach (long pauseMs in (long[])[500, 3900, 100, 100, 3999, 3999, 1])
        {
            Run(stage, Ms(pauseMs));
            Assert.All([1, 2, 3], number => Assert.True(ProofsAt(stage, number).IsValid(token, NowMs(stage))));
            if (ProofsAt(stage, 2).RenewalOf(token, LifetimeMs) is { } renewal) stage.Node(2).CredentialSharing.Add(renewal);
        }

        Run(stage, Ms(LifetimeMs * 1.1));
        Assert.All([1, 2, 3], number => Assert.False(ProofsAt(stage, number).IsValid(token, NowMs(stage))));
        Assert.Null(ProofsAt(stage, 2).RenewalOf(token, LifetimeMs));
    }

    [Fact]
    public void Every_node_forgets_an_old_password()
    {
        Stage stage = Secured();
        stage.Node(2).CredentialSharing.Add(ProofOf(stage, CredentialProof.NoEnd));
        Run(stage, Ms(100));

        Change(stage, [new(AccessAction.ChangePassword, AccessFields.Root)]);
        Run(stage, Ms(6000));

        Assert.All([1, 2, 3], number => Assert.Equal(0, ProofsAt(stage, number).Count));
    }

    [Fact]
    public void Credentials_are_not_shared_with_a_witness()
    {
        Stage stage = Secured("witnesses 1");
        CredentialProof password = ProofOf(stage, CredentialProof.NoEnd);
        stage.Node(2).CredentialSharing.Add(password);
        Run(stage, Ms(6000));

        Assert.True(ProofsAt(stage, 2).Knows(password));
        Assert.Equal(0, ProofsAt(stage, 3).Count);
    }

    [Fact]
    public void Tokens_are_limited_and_leave_capacity_for_passwords()
    {
        Stage stage = Secured();
        CredentialProof token = ProofOf(stage, NowMs(stage) + LifetimeMs);
        for (uint id = 0; id <= CredentialCache.TokensMax; id++) stage.Node(1).CredentialSharing.Add(token with { Id = id });

        Assert.Equal(CredentialCache.TokensMax, ProofsAt(stage, 1).Count);
        Assert.True(stage.Node(1).CredentialSharing.Add(token with { Id = UInt128.MaxValue, EndMs = CredentialProof.NoEnd }));
    }

    private static Stage Secured(string settings = "")
    {
        var stage = new Stage("wait 50ms", settings);
        foreach (int number in (int[])[1, 2, 3]) ProofsAt(stage, number).UnixMs = () => NowMs(stage);
        Change(stage, RootAccount.EnablingCommands);
        return stage;
    }

    private static void Change(Stage stage, IEnumerable<AccessCommand> commands)
    {
        foreach (AccessCommand command in commands) Assert.True(stage.Raft(1).Propose(EntryKind.Command, RootAccount.PayloadOf(command), stage[1].Now, out _));
        stage[1].Propose(count: 0);
        Run(stage, Ms(100));
    }

    private static void Run(Stage stage, TimeSpan time)
    {
        TimeSpan end = stage.World.Queue.Now + time;
        stage.World.RunUntil(end);
        stage.World.AdvanceTo(end);
    }

    private static long NowMs(Stage stage) => (long)stage.World.Queue.Now.TotalMilliseconds;

    private static CredentialCache ProofsAt(Stage stage, int number) => stage.Node(number).CredentialSharing.Proofs;

    private static CredentialProof ProofOf(Stage stage, long endMs) => new(stage.Node(1).Access.State.FindUser(AccessFields.Root)!.LoginId, Id: 7, endMs);
}
