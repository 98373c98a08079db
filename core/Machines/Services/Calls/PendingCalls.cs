using System.Collections.Immutable;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>An external call that has not ended yet.</summary>
/// <param name="Id">Distinguishes the call from every other call, including an earlier one with the same key.</param>
/// <param name="MadeAt">The time of the entry that made the call.</param>
/// <param name="Message">The name of the request.</param>
/// <param name="Json">The JSON of the request. It is never modified.</param>
internal sealed record PendingCall(CallId Id, ServiceTime MadeAt, string Message, byte[] Json)
{
    /// <summary>The size of the call's data, plus an estimate for the objects that hold it.</summary>
    public int Bytes => (2 * Id.Key.Length) + Json.Length + 256;

    public ServiceCommand.EndCall EndAs(CallOutcome outcome, ReadOnlyMemory<byte> body = default) => new(Message, Id, outcome, body);
}

/// <summary>The pending calls of one service. Immutable.</summary>
internal sealed class PendingCalls
{
    private readonly ImmutableSortedDictionary<string, PendingCall> _byKey;

    /// <summary>The calls, ordered by type, and within a type by age.</summary>
    private readonly ImmutableSortedSet<PendingCall> _inOrder;

    private PendingCalls(ImmutableSortedDictionary<string, PendingCall> byKey, ImmutableSortedSet<PendingCall> inOrder, long bytes) =>
        (_byKey, _inOrder, Bytes) = (byKey, inOrder, bytes);

    /// <summary>The order of the calls of one type.</summary>
    public static IComparer<CallId> ByAge { get; } = Comparer<CallId>.Create(CompareAge);

    public static PendingCalls Empty { get; } = new(
        ImmutableSortedDictionary.Create<string, PendingCall>(StringComparer.Ordinal),
        ImmutableSortedSet.Create<PendingCall>(Comparer<PendingCall>.Create(Compare)), 0);

    public int Count => _inOrder.Count;

    public long Bytes { get; }

    /// <summary>All pending calls, ordered by type, and within a type by age.</summary>
    public IReadOnlyList<PendingCall> All => _inOrder;

    public PendingCall? Find(string key) => _byKey.GetValueOrDefault(key);

    public PendingCall? Find(CallId id) => Find(id.Key) is { } call && call.Id == id ? call : null;

    public int CountOf(string message) => PlaceAfter(message, new CallId("", long.MaxValue, 0)) - PlaceAfter(message, CallId.First);

    /// <summary>Returns the calls of a type that were made after the given call, oldest first.</summary>
    public IEnumerable<PendingCall> After(string message, CallId id)
    {
        for (int place = PlaceAfter(message, id); place < _inOrder.Count && _inOrder[place] is var call && call.Message == message; place++) yield return call;
    }

    /// <summary>The calls of a type, oldest first.</summary>
    public IEnumerable<PendingCall> Of(string message) => After(message, CallId.First);

    /// <summary>The oldest call of each type.</summary>
    public IEnumerable<PendingCall> OldestOfEach()
    {
        for (int place = 0; place < _inOrder.Count; place += CountOf(_inOrder[place].Message)) yield return _inOrder[place];
    }

    /// <param name="call">The call to add. No call with its key may be pending.</param>
    public PendingCalls With(PendingCall call) => new(_byKey.Add(call.Id.Key, call), _inOrder.Add(call), Bytes + call.Bytes);

    public PendingCalls Without(string key) => Find(key) is { } call ? new(_byKey.Remove(key), _inOrder.Remove(call), Bytes - call.Bytes) : this;

    private static int Compare(PendingCall one, PendingCall other) =>
        string.CompareOrdinal(one.Message, other.Message) is not 0 and var byType ? byType : CompareAge(one.Id, other.Id);

    private static int CompareAge(CallId one, CallId other) =>
        one.Index != other.Index ? one.Index.CompareTo(other.Index) : string.CompareOrdinal(one.Key, other.Key);

    private int PlaceAfter(string message, CallId id) =>
        _inOrder.IndexOf(new PendingCall(id, default, message, [])) is var place && place >= 0 ? place + 1 : ~place;
}
