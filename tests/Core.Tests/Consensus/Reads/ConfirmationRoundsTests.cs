using DEngine.Core.Reads;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Reads;

public sealed class ConfirmationRoundsTests
{
    private readonly ConfirmationRounds _rounds = new(256);

    [Fact]
    public void A_round_is_starting_until_its_pass_ends()
    {
        Assert.Equal(1, _rounds.Start(At(5)));
        Assert.True(_rounds.IsStarting);
        _rounds.EndPass();
        Assert.False(_rounds.IsStarting);
        Assert.Equal((1, At(5)), (_rounds.Last, _rounds.LastStartedAt));
    }

    [Fact]
    public void The_start_of_a_round_is_remembered_for_a_while()
    {
        for (int i = 1; i <= 300; i++) _rounds.Start(At(i));
        Assert.True(_rounds.TryGetStart(300, out TimeSpan latest));
        Assert.True(_rounds.TryGetStart(45, out TimeSpan oldest));
        Assert.Equal((At(300), At(45)), (latest, oldest));
        Assert.False(_rounds.TryGetStart(44, out _));
        Assert.False(_rounds.TryGetStart(0, out _));
    }

    [Fact]
    public void A_round_that_was_not_started_is_not_confirmed() =>
        Assert.Throws<InvariantViolationException>(() => _rounds.TryGetStart(1, out _));

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
