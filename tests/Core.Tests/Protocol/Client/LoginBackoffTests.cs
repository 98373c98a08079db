using DEngine.Protocol.Client;

namespace DEngine.Core.Tests.Client;

public sealed class LoginBackoffTests
{
    private readonly LoginBackoff _backoff = new();

    [Fact]
    public void A_refused_password_is_tried_ever_more_seldom_but_not_given_up() => Assert.Equal([0, 1, 3, 7, 15, 31, 47], SecondsOfTries(_backoff.OnRejected, seconds: 60));

    [Fact]
    public void A_password_that_was_not_looked_at_is_tried_each_second() => Assert.Equal([0, 1, 2, 3], SecondsOfTries(_backoff.OnOverloaded, seconds: 4));

    [Fact]
    public void A_login_that_succeeds_ends_the_pauses()
    {
        _ = SecondsOfTries(_backoff.OnRejected, seconds: 60);
        _backoff.OnAccepted();
        Assert.Equal([0, 1, 3], SecondsOfTries(_backoff.OnRejected, seconds: 4));
    }

    private List<int> SecondsOfTries(Action<TimeSpan> answer, int seconds)
    {
        List<int> tries = [];
        foreach (int second in Enumerable.Range(0, seconds).Where(second => _backoff.IsDue(TimeSpan.FromSeconds(second))))
        {
            tries.Add(second);
            answer(TimeSpan.FromSeconds(second));
        }

        return tries;
    }
}
