// A part of trimmed-program.cs: the rules about a state are the same under Native AOT as on the runtime. It needs no node.
using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;

static class NativeRules
{
    public static void Check()
    {
        var empty = new Shelf(ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal), ImmutableSortedDictionary<long, Note>.Empty, [], []);
        var first = new Changing<Shelf>(empty);
        Expect(first.Accepts(shelf => shelf with { Counts = shelf.Counts.Add("apple", 1).Add("Pear", 2) }), "numbers by name are accepted");
        Shelf restored = first.CopyTo(new Changing<Shelf>(empty));
        Expect(restored.Counts.KeyComparer == StringComparer.Ordinal && string.Join(",", restored.Counts.Keys) == "Pear,apple", "a restore keeps their order");
        Expect(new Changing<ImmutableSortedDictionary<string, int>>(restored.Counts).CopyTo(new(empty.Counts)).Count == 2, "they may be the whole state");

        Expect(IsRefused(new Listed([])), "a state with a List is rejected");
        Expect(IsRefused(new Settable()), "a state with a setter is rejected");

        var local = new Note(DateTime.SpecifyKind(DateTime.UnixEpoch, DateTimeKind.Local), null);
        Note deep = Enumerable.Range(0, 300).Aggregate(new Note(default, null), (before, _) => new Note(default, before));
        Expect(!first.Accepts(shelf => shelf with { Notes = shelf.Notes.Add(1, deep) }), "a history that is too deep is rejected");
        Expect(!first.Accepts(shelf => shelf with { Notes = shelf.Notes.Add(1, local) }), "a local time is rejected");
        Expect(!first.Accepts(shelf => shelf with { Stamps = [new Stamp(local.At)] }), "a local time in a struct is rejected");
        Expect(!first.Accepts(shelf => shelf with { Counts = shelf.Counts.WithComparers(StringComparer.OrdinalIgnoreCase) }), "another comparer is rejected");
        Expect(!first.Accepts(shelf => shelf with { Label = " a" }), "a value that the constructor would change is rejected");
        Expect(first.Accepts(shelf => shelf with { Label = "a" }), "a value that the constructor keeps is accepted");

        // Under Native AOT, release 0.4 sorts these keys by culture when it restores them, and saves them in that order. The runtime never saves that order.
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            var released = new Changing<Shelf>(empty);
            var byCulture = restored.Counts.WithComparers(Comparer<string>.Default);
            Expect(released.Accepts(shelf => shelf with { Counts = byCulture }), "the default comparer is accepted");
            Expect(released.CopyTo(new Changing<Shelf>(empty)).Counts.Keys.SequenceEqual(released.State.Counts.Keys), "a restore keeps the stored order");
        }

        Expect(first.Accepts(shelf => Enumerable.Range(0, 10_000).Aggregate(shelf, (grown, _) => Grow(grown))), "a large change is accepted");
        long before = GC.GetAllocatedBytesForCurrentThread();
        Expect(first.Accepts(Grow) && GC.GetAllocatedBytesForCurrentThread() - before < 200_000, "the check of a small change is small");
        Expect(first.CopyTo(new Changing<Shelf>(empty)).Notes.Count == 10_001, "a large state is restored");

        static Shelf Grow(Shelf shelf) => shelf with
        {
            Notes = shelf.Notes.Add(shelf.Notes.Count, new Note(default, null)),
            Stamps = shelf.Stamps.Add(default),
            Waiting = shelf.Waiting.Enqueue(default),
        };
    }

    static void Expect(bool holds, string promise)
    {
        if (!holds) throw new InvalidOperationException($"Broken: {promise}.");
    }

    static bool IsRefused<T>(T initial)
    {
        try
        {
            _ = new Changing<T>(initial);
            return false;
        }
        catch (NotSupportedException refusal)
        {
            return refusal.Message.Contains("may change in place");
        }
    }
}

sealed record Shelf(
    ImmutableSortedDictionary<string, int> Counts, ImmutableSortedDictionary<long, Note> Notes, ImmutableList<Stamp> Stamps, ImmutableQueue<Stamp> Waiting,
    string Label = "")
{
    public string Label { get; init; } = Label.Trim();
}

sealed record Note(DateTime At, Note? Before)
{
    public int Stars { get; init; }
}

readonly record struct Stamp(DateTime At);

sealed record Listed(List<string> Names);

sealed class Settable
{
    public int Number { get; set; }
}

[JsonSerializable(typeof(Shelf)), JsonSerializable(typeof(Listed)), JsonSerializable(typeof(Settable)), JsonSerializable(typeof(bool))]
partial class RulesJson : JsonSerializerContext;

sealed class Changing<T>(T initial) : JsonStateMachine<T, bool, bool>(initial, version: 1, RulesJson.Default.Options)
{
    Func<T, T> _change = state => state;

    public bool Accepts(Func<T, T> change)
    {
        _change = change;
        var reply = new ArrayBufferWriter<byte>();
        Apply(new ApplyContext(1) { Level = FeatureLevel.Newest, Version = 1 }, Encode(true), reply);
        Publish(1);
        return DecodeReply(reply.WrittenSpan, out _);
    }

    public T CopyTo(Changing<T> other)
    {
        using IStateCapture capture = Capture();
        IStateRestore restore = other.BeginRestore();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) restore.Read(piece.WrittenSpan);
        other.Restore(restore, 1);
        return other.State;
    }

#pragma warning disable DENGINE009 // There is one replica, and each check gives it a different change.
    protected override (T, bool) Apply(T state, bool command, ApplyContext context) => (_change(state), true);
#pragma warning restore DENGINE009
}
