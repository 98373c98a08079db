using DEngine.Protocol.Client;

namespace DEngine.Core.Tests.Client;

public sealed class AuthenticationBackoffTests
{
    private readonly AuthenticationBackoff _backoff = new();

    [Fact]
    public void A_rejected_password_is_retried_with_backoff_and_never_given_up() =>
        Assert.Equal([0, 1, 3, 7, 15, 31, 47], SecondsOfTries(_backoff.OnRejected, seconds: 60));

    [Fact]
    public void A_password_that_an_overloaded_node_did_not_check_is_retried_every_second() =>
        Assert.Equal([0, 1, 2, 3], SecondsOfTries(_backoff.OnOverloaded, seconds: 4));

    [Fact]
    public void Successful_authentication_resets_the_backoff()
    {
        _ = SecondsOfTries(_backoff.OnRejected, seconds: 60);
        _backoff.OnAccepted();
        Assert.Equal([0, 1, 3], SecondsOfTries(_backoff.OnRejected, seconds: 4));
    }

    private List<int> SecondsOfTries(Action<TimeSpan> response, int seconds)
    {
        List<int> tries = [];
        foreach (int second in Enumerable.Range(0, seconds).Where(second => _backoff.IsDue(TimeSpan.FromSeconds(second))))
        {
            tries.Add(second);
            response(TimeSpan.FromSeconds(second));
        }

        return tries;
    }
}
