using DEngine.Engine;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class PendingAnswerTests(ITestOutputHelper output)
{
    private const int CancelledResult = -1;

    /// <summary>The first request may be cancelled while the loop answers it; the second one comes at once and must not get anything of the first.</summary>
    [Fact]
    public void A_request_gets_its_own_answer_whatever_became_of_the_one_before() => Interleavings.TryAll(output, "caller, loop and cancellation", () =>
    {
        var spares = new Answer.Spares();
        var asked = new Queue<(Answer Answer, int Request)>();
        var cancellationToken = new CancellationTokenSource();
        int first = 0;
        int second = 0;
        int Ask(int request, CancellationToken cancel)
        {
            Answer answer = spares.Take();
            asked.Enqueue((answer, request));
            return ExploredThreads.Await(answer.WaitAsync(cancel));
        }

        void Caller()
        {
            first = Ask(1, cancellationToken.Token);
            second = Ask(2, default);
        }

        void Loop()
        {
            for (int i = 0; i < 2; i++)
            {
                ThreadSet.Step("take", () => asked.Count > 0);
                (Answer answer, int request) = asked.Dequeue();
                answer.OnAnswer(request);
            }
        }

        void Cancel()
        {
            ThreadSet.Step("cancel");
            cancellationToken.Cancel();
        }

        return new Trial([Caller, Loop, Cancel], () =>
        {
            Assert.True(first is 1 or CancelledResult, $"the first request got {first}");
            Assert.Equal(2, second);
        });
    });

    /// <summary>What one caller has done with, the other may take at once.</summary>
    [Fact]
    public void No_answer_is_in_two_hands() => Interleavings.TryAll(output, "two callers", () =>
    {
        var spares = new Answer.Spares();
        void Caller(int request)
        {
            Answer answer = spares.Take();
            answer.OnAnswer(request);
            Assert.Equal(request, ExploredThreads.Await(answer.WaitAsync(default)));
        }

        return new Trial([() => Caller(1), () => Caller(2)], () => { });
    });

    private sealed class Answer : PendingAnswer<Answer, int, ExploredThreads>
    {
        protected override int Cancelled => CancelledResult;

        public void OnAnswer(int result) => Decide(result);
    }
}
