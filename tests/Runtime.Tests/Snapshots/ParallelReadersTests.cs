using DEngine.Runtime.Snapshots;

namespace DEngine.Runtime.Tests.Snapshots;

/// <summary>A sleep simulates a read that waits for the device.</summary>
public sealed class ParallelReadersTests
{
    private readonly ParallelReaders _readers = new("readers under test");

    [Fact]
    public void Slow_reads_overlap_and_take_several_steps_and_each_is_done_once()
    {
        int[] done = new int[1000];
        (int underWay, int steps, bool haveOverlapped) = (0, 0, false);
        for (int next = 0; next < done.Length; steps++)
        {
            next = _readers.Read(next, done.Length, number =>
            {
                if (Interlocked.Increment(ref underWay) > 1) haveOverlapped = true;
                Thread.Sleep(2);
                Interlocked.Increment(ref done[number]);
                Interlocked.Decrement(ref underWay);
            });
            Assert.Equal((0, next), (underWay, done.Sum()));
        }

        Assert.All(done, count => Assert.Equal(1, count));
        Assert.True(haveOverlapped);
        Assert.InRange(steps, 2, done.Length);
    }

    [Fact]
    public void A_read_that_fails_on_any_thread_fails_its_step_and_not_the_next()
    {
        Assert.Throws<IOException>(() =>
        {
            for (int next = 0; next < 100;)
            {
                next = _readers.Read(next, 100, number =>
                {
                    Thread.Sleep(2);
                    if (number == 40) throw new IOException("for the test");
                });
            }
        });

        Assert.Equal(1, _readers.Read(0, 1, _ => { }));
    }
}
