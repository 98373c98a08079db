using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Replication;

public sealed class LeaderMatchTests
{
    private readonly LeaderMatch _match = new();

    [Fact]
    public void The_match_index_never_decreases_within_a_term()
    {
        _match.Advance(term: 2, index: 7);
        _match.Advance(term: 2, index: 5);
        Assert.Equal(7, _match.IndexIn(2));
    }

    [Fact]
    public void The_match_index_starts_at_zero_in_a_new_term()
    {
        _match.Advance(term: 2, index: 7);
        Assert.Equal(0, _match.IndexIn(3));
        _match.Advance(term: 3, index: 5);
        Assert.Equal((0, 5), (_match.IndexIn(2), _match.IndexIn(3)));
    }

    [Fact]
    public void A_match_beyond_the_log_is_detected()
    {
        _match.Advance(term: 2, index: 7);
        _match.CheckInvariants(term: 2, lastIndex: 7);
        Assert.Throws<InvariantViolationException>(() => _match.CheckInvariants(term: 2, lastIndex: 6));
    }
}
