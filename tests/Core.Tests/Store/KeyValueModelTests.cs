using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.StateMachine;

public sealed class KeyValueModelTests
{
    /// <summary>Few keys cause splits and merges on one or two levels, and many keys on three. Heavy deletion empties the tree repeatedly.</summary>
    [Theory]
    [InlineData(1, 40, 3_000, 35, 4)]
    [InlineData(2, 400, 12_000, 45, 10)]
    [InlineData(3, 4_000, 30_000, 30, 100)]
    [InlineData(4, 4_000, 30_000, 48, 1)]
    [InlineData(5, 1_000, 12_000, 60, 30)]
    public void The_store_does_what_a_sorted_dictionary_does_and_old_views_stay_as_they_were(
        ulong seed, int keys, int operations, int deletePercent, int publishEvery)
    {
        var random = new DeterministicRandom(seed);
        var driver = new KeyValueDriver();
        var model = new KeyValueModel();
        var kept = new List<(KeyValueView View, KeyValueModel Model, long Index)>();
        for (int i = 0; i < operations; i++)
        {
            // Phases of growth and decline, so that the tree gets tall and then shrinks to its root.
            bool declining = i / (operations / 4) % 2 == 1;
            Step(ref random, driver, model, keys, declining ? deletePercent + 30 : deletePercent);
            if (random.Next(publishEvery) == 0)
            {
                KeyValueView view = driver.Publish();
                if (random.Next(operations / 20) < publishEvery) kept.Add((view, model.Copy(), driver.Index));
            }

            if (i % 97 == 0) driver.Store.Validate();
        }

        driver.Store.Validate();
        model.AssertSameAs(driver.Publish(), driver.Index);
        Assert.InRange(kept.Count, 5, 60);
        foreach ((KeyValueView view, KeyValueModel then, long index) in kept) then.AssertSameAs(view, index);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_tree_filled_and_emptied_in_order_is_valid_at_every_size(bool ascending, bool removeAscending)
    {
        int keys = TestSize.Of(1_100, 1_500);
        var driver = new KeyValueDriver();
        for (int i = 0; i < keys; i++)
        {
            driver.Put(BigEndian(ascending ? i : keys - 1 - i), [1]);
            driver.Store.Validate();
        }

        KeyValueView full = driver.Publish();
        for (int i = 0; i < keys; i++)
        {
            Assert.True(driver.Delete(BigEndian(removeAscending ? i : keys - 1 - i)).Succeeded);
            driver.Store.Validate();
        }

        Assert.Equal(0, driver.Publish().Count);
        Assert.Equal(keys, full.Count);
        var records = new List<KeyValueRecord>();
        full.Scan(default, default, int.MaxValue, records);
        Assert.Equal(keys, records.Count);
    }

    [Fact]
    public void Keys_put_in_ascending_order_leave_nodes_three_quarters_full()
    {
        var keys = new VersionedKeys(NodeFill.Default, MemoryValues.Instance);
        for (int i = 0; i < 24 * 24; i++) keys.Put(BigEndian(i), i + 1);
        Assert.InRange(Assert.IsType<BranchNode>(keys.Live.Root).Count, 23, 24);
    }

    [Fact]
    public void An_emptied_tree_is_one_leaf_again()
    {
        var keys = new VersionedKeys(NodeFill.Default, MemoryValues.Instance);
        for (int i = 0; i < 5_000; i++) keys.Put(BigEndian(i), i + 1);
        Assert.IsType<BranchNode>(keys.Live.Root);
        for (int i = 0; i < 5_000; i++) keys.Delete(BigEndian((i * 7) % 5_000), 5_001, step: 0);
        Assert.Equal(0, Assert.IsType<LeafNode>(keys.Live.Root).Count);
    }

    [Property(MaxTest = 150, EndSize = 300)]
    public Property Every_scan_matches_the_model() =>
        Prop.ForAll(Numbers(), numbers =>
        {
            var driver = new KeyValueDriver();
            var model = new KeyValueModel();
            foreach (int number in numbers)
            {
                byte[] key = KeyValueDriver.Key(number % 700);
                driver.Put(key, [1]);
                model.Put(key, [1], driver.Index);
            }

            KeyValueView view = driver.Publish();
            return Enumerable.Range(0, numbers.Length).All(i =>
            {
                byte[] prefix = i % 4 == 0 ? [] : KeyValueDriver.Key(numbers[i] % 60);
                byte[] after = i % 3 == 0 ? [] : KeyValueDriver.Key(numbers[^(i + 1)] % 800);
                int limit = numbers[i] % 40;
                var output = new List<KeyValueRecord>();
                bool more = view.Scan(prefix, after, limit, output);
                (List<byte[]> keys, bool moreExpected) = model.Scan(prefix, after, limit);
                return more == moreExpected && keys.Count == output.Count
                    && keys.Zip(output).All(pair => pair.Second.Key.Span.SequenceEqual(pair.First));
            });
        });

    [Fact]
    public void Equal_contents_have_equal_digests_whatever_their_history_of_nodes()
    {
        var straight = new StoreEngine(NodeFill.Default, MemoryValues.Instance);
        var detour = new StoreEngine(NodeFill.Default, MemoryValues.Instance);
        for (int i = 0; i < 600; i++) detour.Keys.Put(KeyValueDriver.Key(1_000 + i), 1);
        for (int i = 0; i < 900; i++) straight.Keys.Put(KeyValueDriver.Key(i), i + 1);
        for (int i = 0; i < 900; i++)
        {
            detour.Keys.Put(KeyValueDriver.Key(i), i + 1);
            detour.Freeze(i + 1);
        }

        for (int i = 0; i < 600; i++) detour.Keys.Delete(KeyValueDriver.Key(1_000 + i), 901, step: 0);
        Assert.Equal(straight.ComputeDigest(), detour.ComputeDigest());
        detour.Keys.Put(KeyValueDriver.Key(3), 902);
        Assert.NotEqual(straight.ComputeDigest(), detour.ComputeDigest());
    }

    private static void Step(ref DeterministicRandom random, KeyValueDriver driver, KeyValueModel model, int keys, int deletePercent)
    {
        byte[] key = KeyValueDriver.Key(random.Next(keys));
        byte[] value = new byte[random.Next(4)];
        if (value.Length > 0) value[0] = (byte)random.Next(2);
        if (random.Next(100) < deletePercent)
        {
            Assert.Equal(model.Delete(key), driver.Delete(key).Succeeded);
        }
        else if (random.Chance(0.3))
        {
            byte[]? expected = random.Chance(0.4) ? null : new byte[random.Next(4)];
            bool succeeded = driver.CompareAndSwap(key, expected, value).Succeeded;
            Assert.Equal(model.CompareAndSwap(key, expected, value, driver.Index), succeeded);
        }
        else
        {
            Assert.True(driver.Put(key, value).Succeeded);
            model.Put(key, value, driver.Index);
        }
    }

    private static byte[] BigEndian(int number) => [(byte)(number >> 8), (byte)number];

    private static Arbitrary<int[]> Numbers() => Gen.Choose(0, 1_000_000).NonEmptyListOf().Select(list => list.ToArray()).ToArbitrary();
}
