using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Defines how one type of message is written. The <i>stored</i> form is for the log. It is exact, and omits optional members that have their default value, so
/// that two releases write the same bytes. The <i>plain</i> form is for callers in any language, and has all members, in camel case. Thread-safe.
/// </summary>
internal abstract class MessageFormat
{
    public abstract Type Type { get; }

    /// <summary>The JSON contract of the stored form.</summary>
    public abstract JsonTypeInfo Contract { get; }

    /// <summary>Writes the stored form.</summary>
    /// <param name="message">An instance of <see cref="Type"/>.</param>
    /// <param name="what">The name to use for the message in errors.</param>
    /// <param name="isStrict">Whether values that may differ between machines are rejected.</param>
    /// <param name="level">The feature level of the entry that is being applied, or null if the message is not in the log yet.</param>
    /// <exception cref="NotSupportedException">
    /// The value would not deserialize to the same value on every node. The exception's message names the member.
    /// </exception>
    public abstract byte[] Write(object? message, string what, bool isStrict = true, FeatureLevel? level = null);

    /// <inheritdoc cref="JsonFormat{T}.CheckStored"/>
    public abstract void Check(object? message, string what);

    /// <summary>
    /// Like <see cref="Write"/>, but for the data that the engine stores in addition to the state: an event, a timer's command, or a call's request or
    /// response.
    /// </summary>
    /// <exception cref="NotSupportedException">The message is too long, or would not deserialize to the same value on every node.</exception>
    public byte[] WriteKept(object? message, string what, bool isStrict, FeatureLevel? level = null) =>
        Write(message, what, isStrict, level) is var json && json.Length <= StoredEvent.JsonBytesMax ? json
        : throw new NotSupportedException($"The {what} has {json.Length} bytes as JSON; at most {StoredEvent.JsonBytesMax} are allowed.");

    /// <summary>Reads the stored form, or what a native client has written.</summary>
    /// <exception cref="InvalidDataException">The JSON does not fit the type. The inner exception says why.</exception>
    public abstract object? Read(ReadOnlySpan<byte> json);

    /// <inheritdoc cref="JsonFormat{T}.Normalize"/>
    public abstract byte[] Normalize(ReadOnlySpan<byte> json, FeatureLevel level);

    /// <summary>See <see cref="MeaningHash"/>.</summary>
    public abstract ulong HashMeaning(ReadOnlySpan<byte> json);

    public abstract byte[] WritePlain(object? message);

    /// <summary>Reads either form, ignoring the case of names. Unknown and missing members are rejected.</summary>
    /// <exception cref="InvalidDataException">The JSON does not fit the type. The inner exception says why.</exception>
    public abstract object? ReadPlain(ReadOnlySpan<byte> json);
}

/// <param name="stored">The stored form.</param>
/// <param name="given">The application's options, or null to use reflection.</param>
internal sealed class MessageFormat<T>(JsonFormat<T> stored, JsonSerializerOptions? given) : MessageFormat
{
    public JsonFormat<T> Stored => stored;

    public override Type Type => typeof(T);

    public override JsonTypeInfo Contract => stored.First;

    private JsonTypeInfo<T> Plain => field ??= JsonOptions.Plain(given).GetTypeInfo<T>();

    private JsonTypeInfo<T> AnyCase => field ??= JsonOptions.InAnyCase(stored.Exact.Options).GetTypeInfo<T>();

    public override byte[] Write(object? message, string what, bool isStrict = true, FeatureLevel? level = null)
    {
        // While an entry is applied, an exception would become its replicated result. The replica halts before the entry instead.
        if (level is null) stored.Rules.Types.ThrowIfChanged(stored.First);
        return stored.WriteStored((T)message!, what, level ?? FeatureLevel.Newest, isStrict);
    }

    public override void Check(object? message, string what) => stored.CheckStored((T)message!, what);

    public override object? Read(ReadOnlySpan<byte> json) => stored.Read(json, "A message");

    public override byte[] Normalize(ReadOnlySpan<byte> json, FeatureLevel level) => stored.Normalize(json, level);

    public override ulong HashMeaning(ReadOnlySpan<byte> json)
    {
        object? message = Read(json);
        using (new JsonScope(stored.Rules).Enter()) return new MeaningHash(new IgnoredMembers(json)).Of(message, stored.First);
    }

    public override byte[] WritePlain(object? message) => JsonSerializer.SerializeToUtf8Bytes((T)message!, Plain);

    public override object? ReadPlain(ReadOnlySpan<byte> json)
    {
        using (new JsonScope(stored.Rules) { IsMessage = true }.Enter()) return StateShape.Read(json, AnyCase, "A message");
    }
}
