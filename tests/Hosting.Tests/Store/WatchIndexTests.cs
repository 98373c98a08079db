using DEngine.Protocol.KeyValue;
using DEngine.Store;

namespace DEngine.Hosting.Tests.Store;

public sealed class WatchIndexTests
{
    /// <summary>Few values, with neighbours and both extremes, so that keys and bounds meet often.</summary>
    private static readonly byte[] Alphabet = [0, 1, 2, 254, 255];

    [Theory]
    [InlineData(0)]
    [InlineData(254)]
    [InlineData(1000)]
    public void A_key_finds_exactly_the_open_watches_that_contain_it(int commonBytes)
    {
        var random = new Random(commonBytes);
        var index = new WatchIndex();
        List<OpenWatch> open = [];
        for (int step = 0; step < 3000; step++)
        {
            if (open.Count > random.Next(200))
            {
                int closed = random.Next(open.Count);
                index.Remove(open[closed]);
                open.RemoveAt(closed);
            }
            else
            {
                open.Add(new OpenWatch(new WatchRequest(NextRange(), new KeyWatchOptions()), isRemote: false, openedAt: default));
                index.Add(open[^1]);
            }

            byte[] key = NextKey();
            List<WatchGroup> found = [];
            index.Collect(key, found);
            Assert.True(found.SelectMany(group => group.Watches).ToHashSet().SetEquals(open.Where(watch => watch.Request.Keys.Contains(key))), $"step {step}");
        }

        byte[] NextKey() => [.. Enumerable.Repeat((byte)1, commonBytes), .. random.GetItems(Alphabet, random.Next(5))];

        KeyRange NextRange() => random.Next(10) switch
        {
            < 3 => KeyRange.Key(NextKey()),
            < 6 => KeyRange.Prefix(NextKey()),
            < 9 => KeyRange.Between(NextKey(), NextKey()),
            _ => KeyRange.From(NextKey()),
        };
    }
}
