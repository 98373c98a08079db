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
        Assert.Equal([false, false, false, false], (bool[])[Submit(1), Reject(2), Reject(2), Submit(2)]);
        Assert.Equal([true, true, true], (bool[])[Reject(1), Reject(1), Reject(2)]);
    }

    [Fact]
    public void A_command_that_an_earlier_connection_may_have_carried_counts_as_a_possible_retry_once() =>
        Assert.Equal([true, false, true, false], (bool[])[Reject(5), Reject(5), Reject(1024), Reject(1025)]);

    private bool Submit(ulong sequence) => _sequences.OnCommand(new StoreCommand.Transact(Txn.Do(Txn.Put("k", "v"))).Encode().Fill(7, sequence, 1).Span);

    private bool Reject(ulong sequence)
    {
        bool mayBeRepeat = Submit(sequence);
        _sequences.OnRejected();
        return mayBeRepeat;
    }
}
