using DEngine.Threads;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class SignalTests(ITestOutputHelper output)
{
    /// <summary>The waiting thread takes what is available and waits again, as every sender does. It ends when it has taken every item.</summary>
    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void No_wake_up_is_lost(int setters, int items) => Interleavings.TryAll(output, $"{setters} setters of {items}", () =>
    {
        var signal = new AsyncSignal<ExploredThreads>();
        int given = 0;
        int taken = 0;
        void Give()
        {
            for (int i = 0; i < items; i++)
            {
                ThreadSet.Step("give");
                given++;
                signal.Set();
            }
        }

        void Take()
        {
            while (taken < setters * items)
            {
                ExploredThreads.Await(signal.WaitAsync());
                ThreadSet.Step("take");
                taken = given;
            }
        }

        return new Trial([Take, .. Enumerable.Repeat(Give, setters)], () => Assert.Equal(setters * items, taken));
    });
}
