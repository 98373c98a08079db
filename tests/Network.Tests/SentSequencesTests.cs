using DEngine.Network.Quotas;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Tests;

public sealed class SentSequencesTests
{
    private readonly SentSequences _sequences = new();

    [Fact]
    public void Only_a_command_that_was_submitted_before_may_be_a_retry()
    {
        _sequences.OnOpenSession();
        Assert.Equal([false, false, false, false], (bool[])[Submit(1), Refuse(2), Refuse(2), Submit(2)]);
        Assert.Equal([true, true, true], (bool[])[Refuse(1), Refuse(1), Refuse(2)]);
    }

    [Fact]
    public void A_command_that_an_earlier_connection_may_have_carried_counts_as_a_possible_retry_once() =>
        Assert.Equal([true, false, true, false], (bool[])[Refuse(5), Refuse(5), Refuse(1024), Refuse(1025)]);

    private bool Submit(ulong sequence) => _sequences.OnCommand(new StoreCommand.Transact(Txn.Do(Txn.Put("k", "v"))).Encode().Fill(7, sequence, 1).Span);

    private bool Refuse(ulong sequence)
    {
        bool mayBeRepeat = Submit(sequence);
        _sequences.OnRejected();
        return mayBeRepeat;
    }
}
