using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>Tests the search itself. It tries each interleaving once, and finds a bug that occurs in only one of them.</summary>
public sealed class InterleavingsTests(ITestOutputHelper output)
{
    /// <summary>Threads of 3 and 4 steps have 7 choose 3 interleavings.</summary>
    [Fact]
    public void Every_interleaving_is_tried_once()
    {
        var seen = new HashSet<string>();
        long tried = Interleavings.TryAll(output, "letters", () =>
        {
            var letters = new List<char>();
            return new Trial([() => Write(letters, "abc"), () => Write(letters, "wxyz")], () => Assert.True(seen.Add(new string([.. letters]))));
        });
        Assert.Equal((35, 35), (tried, seen.Count));
    }

    [Fact]
    public void A_bound_on_preemptions_omits_only_the_interleavings_that_exceed_it()
    {
        List<string> seen = [];
        Interleavings.TryAll(output, "letters", () =>
        {
            var letters = new List<char>();
            return new Trial([() => Write(letters, "ab"), () => Write(letters, "xy")], () => seen.Add(new string([.. letters])));
        }, preemptionsMax: 1);
        Assert.Equal(["abxy", "axyb", "xaby", "xyab"], seen.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void An_update_that_is_lost_in_some_interleavings_is_detected_and_its_steps_are_listed()
    {
        InterleavingException found = Assert.Throws<InterleavingException>(() => Interleavings.TryAll(output, "counter", () =>
        {
            int counter = 0;
            void Add()
            {
                ThreadSet.Step("read");
                int read = counter;
                ThreadSet.Step("write");
                counter = read + 1;
            }

            return new Trial([Add, Add], () => Assert.Equal(2, counter));
        }));
        Assert.Contains("1 read, 2 read", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deadlock_is_detected()
    {
        InterleavingException found = Assert.Throws<InterleavingException>(() => Interleavings.TryAll(output, "two gates", () =>
        {
            (object first, object second) = (new object(), new object());
            static void Take(object one, object other)
            {
                ExploredThreads.Enter(one, "one");
                ExploredThreads.Enter(other, "other");
                ExploredThreads.Exit(other);
                ExploredThreads.Exit(one);
            }

            return new Trial([() => Take(first, second), () => Take(second, first)], () => { });
        }));
        Assert.Contains("wait", found.Message, StringComparison.Ordinal);
    }

    private static void Write(List<char> letters, string word)
    {
        for (int i = 0; i < word.Length; i++)
        {
            ThreadSet.Step("letter");
            letters.Add(word[i]);
        }
    }
}
