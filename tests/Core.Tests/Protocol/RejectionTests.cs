using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Wire;

/// <summary>Tests how callers on other releases read a rejection.</summary>
public sealed class RejectionTests
{
    private static readonly Rejection Bound = new(CommandStatus.StorageFull, RejectionCause.EventBound)
    {
        Node = new NodeId(2),
        Machine = "shop",
        Subject = "Mailer:Sold",
        Amount = 7,
        Limit = 1L << 40,
    };

    [Fact]
    public void The_encoding_of_a_rejection_never_changes()
    {
        byte[] bytes = Convert.FromHexString(
            "FE18" + "0108000200000000000000" + "02040073686F70" + "030B004D61696C65723A536F6C64" + "0408000700000000000000" + "0508000000000000010000");
        Assert.Equal(bytes, Bound.Encode());
        Assert.Equal(Bound, RejectionCodec.Read(OperationOutcome.StorageFull, bytes));
    }

    [Fact]
    public void A_field_that_a_later_release_adds_is_skipped() =>
        Assert.Equal(Bound, RejectionCodec.Read(OperationOutcome.StorageFull, [.. Bound.Encode(), 99, 2, 0, 1, 2]));

    [Fact]
    public void An_application_reply_is_never_mistaken_for_a_rejection() => Assert.Null(RejectionCodec.Read(OperationOutcome.Applied, Bound.Encode()));

    [Fact]
    public void A_long_error_message_does_not_produce_a_long_rejection() =>
        Assert.InRange(Rejection.BeyondLimits(new string('ä', 1 << 20)).Encode().Length, 1, 16 << 10);
}
