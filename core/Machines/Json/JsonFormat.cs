using System.Collections.Immutable;
using System.Globalization;
using System.IO.Hashing;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Defines how one state machine writes and reads its state, its commands or its replies. Thread-safe.</summary>
internal sealed record JsonFormat<T>
{
    /// <summary>The reflection-based contracts, indexed by <see cref="JsonStrictness"/>.</summary>
    private static readonly Lazy<(JsonTypeInfo<T>, JsonTypeInfo<T>)>[] ByReflection =
        ResolveLazily(isNative: false), AsNative = ResolveLazily(isNative: true);

    private readonly ValueCopier _copier;

    /// <param name="options">The application's options, or null to use reflection.</param>
    /// <param name="rules">The rules for values that may differ between machines.</param>
    /// <param name="strictness">What a document must contain in order to be read.</param>
    public JsonFormat(JsonSerializerOptions? options, JsonRules rules, JsonStrictness strictness = JsonStrictness.Loose)
    {
        (First, Exact) = options is null
            ? (rules.SimulatesNativeAot ? AsNative : ByReflection)[(int)strictness].Value
            : Resolve(options, strictness, rules.SimulatesNativeAot);
        Rules = rules with { Members = StoredMembers.For(Exact.Options, rules.SimulatesNativeAot) };
        _copier = new ValueCopier(Exact);
        rules.Types.Add(First);
    }

    /// <summary>
    /// The contract that releases of the first feature level (0.1) use. It lacks the engine's converters for exact values and sort orders.
    /// </summary>
    public JsonTypeInfo<T> First { get; }

    public JsonTypeInfo<T> Exact { get; }

    public JsonRules Rules { get; init; }

    /// <summary>
    /// The rules for snapshots. Under Native AOT, release 0.4 could not detect local times and default comparers, so a stored state may contain them. A Native
    /// AOT application therefore saves such values with a warning.
    /// </summary>
    private JsonRules SnapshotRules => Rules.IsNative ? Rules with { IsStrict = false } : Rules;

    /// <exception cref="NotSupportedException">The command would not deserialize to the same value on every node. The message names the member.</exception>
    public byte[] WriteCommand(T command, FeatureLevel level)
    {
        Rules.Types.ThrowIfChanged(First);
        return Write(command, "command", level, RulesOf(Rules.IsStrict, level));
    }

    /// <summary>
    /// Serializes a reply. Nodes compare replies byte for byte, including those that they recompute from the log, so only the log entry determines how a reply
    /// is written.
    /// </summary>
    /// <param name="reply">The reply that <c>Apply</c> returned.</param>
    /// <param name="level">The cluster's feature level at the entry.</param>
    /// <param name="isStrict">Whether the entry was written under a declared version.</param>
    /// <exception cref="NotSupportedException">The reply would not deserialize to the same value on every node. The message names the member.</exception>
    public byte[] WriteReply(T reply, FeatureLevel level, bool isStrict)
    {
        JsonRules rules = RulesOf(isStrict, level);
        if (EntryRules.Of(level).HasExtendedJson) return Write(reply, "reply", level, rules);
        try
        {
            return RoundTrip.Write(reply, First, "reply");
        }
        catch (NotSupportedException) when (Rules.IsOrdinal)
        {
            // The reply may contain a collection from the state, which has the ordinal comparer after a restore. Only the exact contract reads that
            // back.
            using (new JsonScope(rules).Enter()) return RoundTrip.Write(reply, First, "reply", rules, readAs: Exact);
        }
    }

    /// <summary>Serializes a value as <see cref="WriteReply"/> does, for the kinds of value that exist only from feature level 0.4.</summary>
    /// <exception cref="NotSupportedException">The value would not deserialize to the same value on every node. The message names the member.</exception>
    public byte[] WriteStored(T value, string what, FeatureLevel level, bool isStrict) =>
        Write(value, what, FeatureLevel.Fourth, RulesOf(isStrict, level));

    /// <summary>Checks a message that is not in the log yet, and throws the exception that <see cref="WriteStored"/> would throw for it.</summary>
    public void CheckStored(T value, string what)
    {
        JsonRules rules = RulesOf(isStrict: true, FeatureLevel.Newest);
        using JsonScope.Entered entered = new JsonScope(rules).Enter();
        if (!_copier.TryVerify(value, what, rules)) _ = RoundTrip.Write(value, Exact, what, rules);
    }

    /// <param name="document">A message.</param>
    /// <param name="what">The name to use for it in error messages.</param>
    /// <param name="level">The feature level of the entry that is being applied, or null if no replicated state depends on the result.</param>
    /// <exception cref="InvalidDataException">The document does not match the type.</exception>
    public T Read(ReadOnlySpan<byte> document, string what, FeatureLevel? level = null)
    {
        var scope = new JsonScope(RulesOf(Rules.IsStrict, level ?? FeatureLevel.Newest)) { IsMessage = true };
        using (scope.Enter()) return StateShape.Read(document, Exact, what);
    }

    /// <summary>
    /// Rewrites a message as it would be written for an entry of the given feature level, however its JSON was formatted. No round-trip check is performed.
    /// </summary>
    /// <exception cref="InvalidDataException">The document does not match the type.</exception>
    public byte[] Normalize(ReadOnlySpan<byte> document, FeatureLevel level)
    {
        T message = Read(document, "A message", level);
        using (new JsonScope(RulesOf(Rules.IsStrict, level)).Enter()) return JsonSerializer.SerializeToUtf8Bytes(message, Exact);
    }

    /// <summary>
    /// Returns whether a release of the given feature level can read a document that this release can read. The node that wrote the document may not have known
    /// the cluster's level yet.
    /// </summary>
    public bool IsReadableAt(FeatureLevel level, ReadOnlySpan<byte> document)
    {
        try
        {
            if (!EntryRules.Of(level).HasExtendedJson) _ = StateShape.Read(document, First, "A command");
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <exception cref="JsonException">The document does not match the type.</exception>
    public T? ReadReply(ReadOnlySpan<byte> document)
    {
        using (new JsonScope(Rules).Enter()) return JsonSerializer.Deserialize(document, Exact);
    }

    /// <param name="state">The state, which must be immutable.</param>
    /// <param name="pieceBytes">The size of each piece except the last.</param>
    /// <param name="level">The cluster's feature level. Every member must be able to read the snapshot.</param>
    /// <param name="isChecked">
    /// Whether the pieces are read back and verified. The pieces are the same either way. Pass false only for a digest, never for a snapshot.
    /// </param>
    public JsonCapture Capture(T state, int pieceBytes, FeatureLevel level, bool isChecked = true) =>
        new(DocumentWriter.Write(state, Exact, SnapshotRules, isChecked), pieceBytes, level);

    /// <summary>Captures a state in another release's layout. The pieces are only for hashing.</summary>
    public JsonCapture CaptureAs(StateLayout layout, T state, int pieceBytes, FeatureLevel level) =>
        new(DocumentWriter.Write(state, layout.ApplyTo(Exact), SnapshotRules, isChecked: false), pieceBytes, level);

    /// <summary>
    /// Returns the settings of this machine that may affect a state without a declared version: the culture, which affects the order of string keys, and the
    /// time zone, which affects local times.
    /// </summary>
    public string DescribeEnvironment()
    {
        List<JsonTypeInfo> parts = JsonOptions.PartsOf(First);
        bool hasStringKeys = parts.Exists(part => part.KeyType == typeof(string) || part.Type == typeof(ImmutableSortedSet<string>));
        bool hasTimes = parts.Exists(part => part.Type.Name == "DateTime" || part.KeyType?.Name == "DateTime");
        string order = !hasStringKeys || Rules.IsOrdinal ? "" : Rules.IsInvariant ? "invariant" : $"culture {CultureInfo.CurrentCulture.Name}";
        return $"{order} {(hasTimes ? TimeZoneInfo.Local.Id : "")}";
    }

    /// <summary>
    /// Returns a non-empty string if a Native AOT application of release 0.4 may save different bytes for the same history. That release re-sorts some
    /// dictionaries when it restores them, and omits a struct that merely equals its default value. The two releases must then not compare the hashes of their
    /// states.
    /// </summary>
    public string NativeDifference() => Rules.IsNative && JsonOptions.PartsOf(First).Exists(part =>
        part is { Kind: JsonTypeInfoKind.Object, Type.IsValueType: true }
            || (!Rules.IsInvariant && BoxedDictionaryConverter.IsNeededFor(part.Type))) ? " native" : "";

    public ulong ComputeDigest(T state)
    {
        var hash = new XxHash3();
        foreach (DocumentWriter.Part part in DocumentWriter.Write(state, Exact, Rules, isChecked: false)) hash.Append(part.Bytes.Span);
        return hash.GetCurrentHashAsUInt64();
    }

    private static Lazy<(JsonTypeInfo<T>, JsonTypeInfo<T>)>[] ResolveLazily(bool isNative) => Array.ConvertAll(
        Enum.GetValues<JsonStrictness>(), strictness => new Lazy<(JsonTypeInfo<T>, JsonTypeInfo<T>)>(() => Resolve(null, strictness, isNative)));

    private static (JsonTypeInfo<T> First, JsonTypeInfo<T> Exact) Resolve(JsonSerializerOptions? options, JsonStrictness strictness, bool isNative)
    {
        JsonSerializerOptions given = JsonOptions.For(options, strictness);
        JsonTypeInfo<T> first = JsonOptions.Strict(given).GetTypeInfo<T>();
        JsonSerializerOptions exact = JsonOptions.Exact(given, first, isNative);
        return (first, (strictness == JsonStrictness.Whole ? JsonOptions.ForBatches(exact) : exact).GetTypeInfo<T>());
    }

    private JsonRules RulesOf(bool isStrict, FeatureLevel level)
    {
        if (!Rules.IsNative) return isStrict == Rules.IsStrict ? Rules : Rules with { IsStrict = isStrict };
        return EntryRules.Of(level).HasFullNativeJson ? Rules with { IsStrict = isStrict, AcceptsBoxedOrder = true }
            : Rules with { IsStrict = isStrict, BehavesAsRelease4 = true, Members = Rules.Members.FieldsOnly };
    }

    private byte[] Write(T value, string what, FeatureLevel level, JsonRules rules)
    {
        var scope = new JsonScope(rules);
        using JsonScope.Entered entered = scope.Enter();
        byte[] document = _copier.TryVerify(value, what, rules)
            ? JsonSerializer.SerializeToUtf8Bytes(value, Exact)
            : RoundTrip.Write(value, Exact, what, rules);
        return scope.NeedsSecondLevel && !EntryRules.Of(level).HasExtendedJson ? throw JsonFormat.RejectAtFirstLevel(what) : document;
    }
}

internal static class JsonFormat
{
    /// <summary>
    /// Returns the format of a state. Its string keys are ordinal if a version is declared, or if all string keys of the initial state are ordinal.
    /// </summary>
    /// <exception cref="NotSupportedException">The type or the value cannot be used as a state.</exception>
    public static JsonFormat<T> OfState<T>(T initial, JsonSerializerOptions? options, JsonRules rules)
    {
        var format = new JsonFormat<T>(options, rules, rules.IsStrict ? JsonStrictness.Whole : JsonStrictness.Loose);
        rules = format.Rules;
        StateShape.Check(format.First, rules);
        var seen = new JsonScope(rules);
        using (seen.Enter()) _ = RoundTrip.Write(initial, format.Exact, "state", rules);
        return format with { Rules = rules with { IsOrdinal = rules.IsStrict || (seen.HasOrdinalKeys && !seen.HasDefaultKeys) } };
    }

    public static NotSupportedException RejectAtFirstLevel(string what) => new(
        $"The {what} holds a string that is not valid Unicode, or a collection with a comparer of its own, "
            + $"and feature level {FeatureLevel.First} has no form for "
        + "that. Update all nodes, then run `dengine upgrade`.");
}
