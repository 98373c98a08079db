using DEngine.Core.StateMachine.KeyValue;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>A value stays on disk while a view can show it, and no longer (K7). The scripts are those of <see cref="ScriptedWriter"/>.</summary>
public sealed class ViewTests(ITestOutputHelper output)
{
    private const int PreemptionsMax = 3;

    public static TheoryData<string> Scripts => ["c|c", "-c|c"];

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_view_can_read_every_value_of_its_root(string script) => TryOpening(script, writer => writer.Cell.Open(writer.Files.Views, ViewOptions.None));

    [Fact]
    public void A_view_that_takes_its_root_before_it_is_listed_is_detected() => Interleavings.AssertFound(() => TryOpening("c", writer =>
    {
        PublishedRoot root = writer.Cell.Hold();
        ThreadSet.Step("list the view");
        StoreView view = writer.Files.Views.Add(ViewOptions.None);
        view.Attach(root);
        return view;
    }));

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_get_from_disk_returns_a_value_that_was_the_newest_during_the_call(string script) =>
        TryLoading(script, writer => writer.Cell.Load(writer.Files.Views, "c"u8));

    [Fact]
    public void A_get_from_disk_without_a_view_is_detected() => Interleavings.AssertFound(() => TryLoading("c", writer => writer.Cell.Hold().Find("c"u8)));

    /// <summary>The loop revokes the view and then retires its value, while the owner reads twice and closes the view too.</summary>
    [Fact]
    public void A_revocation_lets_a_read_finish_and_rejects_later_ones() => Interleavings.TryAll(output, "a read and a revocation", () =>
    {
        var writer = new ScriptedWriter();
        StoreView view = writer.Cell.Open(writer.Files.Views, ViewOptions.Revocable);
        List<Row> shown = [TreeReader.Find(view.RootIfOpen!.Tree, "c"u8)!.Value];
        writer.Run("c");
        bool isRevoked = false;
        void Loop()
        {
            view.Release<ExploredThreads>();
            isRevoked = true;
            writer.Files.RetireAndSweep(shown);
        }

        void Reader()
        {
            for (int i = 0; i < 2; i++)
            {
                ThreadSet.Step("call");
                bool isLate = isRevoked;
                bool hasRead = view.TryRead<ExploredThreads, KeyValueRecord?>(root => root.Find("c"u8), out KeyValueRecord? record);
                Assert.True(hasRead ? !isLate && record!.ModifyRevision == shown[0].ModifyRevision : view.IsReleased);
            }

            view.Release<ExploredThreads>();
        }

        return new Trial([Loop, Reader], () => AssertNothingStays(writer));
    }, PreemptionsMax + 1);

    private static void AssertNothingStays(ScriptedWriter writer)
    {
        writer.Files.Sweep();
        Assert.Equal((0, false), (writer.Files.RetiredCount, writer.Files.Views.HasRevocable));
    }

    private void TryOpening(string script, Func<ScriptedWriter, StoreView> open) => TryConcurrently(script, "a view", writer =>
    {
        using StoreView view = open(writer);
        Assert.Equal(writer.States[view.Root.AppliedIndex].GetValueOrDefault("c"), view.Root.Find("c"u8)?.ModifyRevision ?? 0);
    });

    private void TryLoading(string script, Func<ScriptedWriter, KeyValueRecord?> load) => TryConcurrently(script, "a get from disk", writer =>
    {
        ThreadSet.Step("call");
        long before = writer.PublishedIndex;
        Assert.Contains(load(writer)?.ModifyRevision ?? 0, writer.RevisionsSince(before, "c"));
    });

    private void TryConcurrently(string script, string what, Action<ScriptedWriter> read) => Interleavings.TryAll(output, $"{what} beside {script}", () =>
    {
        var writer = new ScriptedWriter { DeletesValues = true };
        return new Trial([() => writer.Run(script), () => read(writer)], () => AssertNothingStays(writer));
    }, PreemptionsMax);
}
