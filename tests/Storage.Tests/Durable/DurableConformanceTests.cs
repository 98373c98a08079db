using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;
using DEngine.Tests.Durable;

namespace DEngine.Storage.Tests.Durable;

public sealed class DurableConformanceTests
{
    [Fact]
    public void A_correct_durable_state_machine_passes() =>
        Assert.Equal(DurableStateMachineConformance.Cases.Count, DurableStateMachineConformance.RunAll(() => new Fixture(TallyMistake.None)));

    [Theory]
    [InlineData(TallyMistake.StoresReceiptLater, "After a crash after Publish of receipt", "in one atomic write")]
    [InlineData(TallyMistake.StoresCommandsEarly, "After a crash after Apply of entry", "in one atomic write")]
    [InlineData(TallyMistake.CommitsItsMigration, "After a crash after OnVersionRaised", "in one atomic write")]
    [InlineData(TallyMistake.CapturesReceipts, "in different groups", "Leave the receipts out")]
    [InlineData(TallyMistake.KeepsUnpublishedChanges, "but not published", "Open must discard them")]
    [InlineData(TallyMistake.KeepsOnlyNewestReceipt, "ReadReceipt", "Keep every receipt from DeleteBefore on")]
    public void A_mistake_is_found_and_explained(TallyMistake mistake, string symptom, string advice)
    {
        var failure = Assert.Throws<ConformanceException>(() => DurableStateMachineConformance.RunAll(() => new Fixture(mistake)));
        Assert.Contains(
            failure.Message.Split('\n'), line => line.Contains(symptom, StringComparison.Ordinal) && line.Contains(advice, StringComparison.Ordinal));
    }

    private sealed class Fixture(TallyMistake mistake) : DurableStateMachineFixture
    {
        public override bool UsesBatches => true;

        public override IStateMachine Create() => new FileTally(version: 2) { Mistake = mistake };

        public override IVersionedStateMachine CreateEarlierVersion() => new FileTally(version: 1);

        public override byte[] MakeCommand(ref DeterministicRandom random) => Encoding.UTF8.GetBytes($"word {random.Next(20)}");

        public override string ReadPublished(IStateMachine machine) => ((FileTally)machine).Counts;
    }
}
