using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Tests.Invariants;

namespace DEngine.Simulation.Tests.Machines;

public sealed class MachineFormsTests
{
    [Fact]
    public void The_seeds_of_a_sweep_cover_every_variant_of_the_test_state_machine()
    {
        MachineForms[] generated =
        [
            .. Enumerable.Range(1, 360).Select(seed => RunPlan.Draw((ulong)seed)).Where(plan => plan.Machine == Ledger.Own)
                .Select(plan => MachineForms.Of(plan)),
        ];
        Func<MachineForms, bool>[] choices =
        [
            forms => forms.EndsWithLastPiece, forms => forms.HasEmptyPieces, forms => forms.HasEmptyState, forms => forms.VariesReplyLength,
            forms => forms.OmitsDigest, forms => forms.HasOptionalMembers, forms => forms.PieceBytes < sizeof(ulong), forms => forms.PaddingBytes > 0,
        ];
        Assert.All(choices, choice => Assert.Equal(2, generated.Select(choice).Distinct().Count()));
        Assert.Empty(Enum.GetValues<WriteStyle>().Except(generated.Select(forms => forms.Style)));
    }

    /// <summary>
    /// <c>MachineForms</c> varies how the test state machine, a ledger, writes its snapshots and replies. The command 'd' empties the ledger if its
    /// variant allows an empty state, and 'm' gets the longest reply. The checkers compare the states and the replies.
    /// </summary>
    [Theory]
    [InlineData("yes", 'd')]
    [InlineData("yes", 'm')]
    [InlineData("releases", 'a')]
    [Trait("Size", "Medium")]
    public void A_follower_is_restored_from_a_state_in_any_form(string machine, char command)
    {
        for (int forms = 1; forms <= 12; forms++)
        {
            var stage = new Stage(
                $"crash n3; wait 500ms; c0 add count0 proposing {command}; until c0 ok; snapshot n1; wait 50ms; restart n3; wait 1s",
                $"own-machine {machine}; machine-forms {forms}; machine-padding {forms % 2 * 100}; retained-entries 0");
            Assert.True(stage.World.Contents[Quantity.VariedRestores] > 0, $"n3 was not restored with forms {forms}");
            Assert.Equal(stage.Node(1).ComputeDigest(), stage.Node(3).ComputeDigest());
        }
    }

    [Fact]
    public void A_ledger_can_have_an_empty_snapshot_and_replies_of_any_length()
    {
        var ledger = new Ledger(new MachineForms { HasEmptyState = true, VariesReplyLength = true });
        Assert.Equal([NamedStateMachine.ReplyBytesMax, sizeof(ulong), 0], "mzd".Select(command => Apply(ledger, command)));
        using IStateCapture capture = ledger.Capture();
        Assert.False(capture.WriteNext(new ArrayBufferWriter<byte>()));
    }

    [Fact]
    public void States_that_differ_only_in_the_last_snapshot_piece_have_different_digests()
    {
        var forms = new MachineForms { PieceBytes = 64, EndsWithLastPiece = true, OmitsDigest = true };
        var changed = new Ledger(forms);
        Apply(changed, 'a');
        Assert.NotEqual(ReferenceReplica.DigestOf(new Ledger(forms)), ReferenceReplica.DigestOf(changed));
    }

    /// <returns>The length of the reply.</returns>
    private static int Apply(Ledger ledger, char command)
    {
        var reply = new ArrayBufferWriter<byte>();
        ledger.Apply(new ApplyContext(1, 1, TimeSpan.Zero), [(byte)command], reply);
        ledger.Publish(1);
        return reply.WrittenCount;
    }
}
