using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>An event that a state machine has stored. A reader passes over the types that it does not know.</summary>
public sealed class ServiceEvent
{
    private readonly StoredEvent _stored;
    private readonly JsonSerializerOptions _json;

    /// <param name="stored">From a page.</param>
    /// <param name="json">See <see cref="ServiceJson.OfCaller"/>.</param>
    internal ServiceEvent(StoredEvent stored, JsonSerializerOptions json) => (_stored, _json) = (stored, json);

    /// <summary>Keep it to go on after this event.</summary>
    public EventPosition Position => _stored.Position;

    /// <summary>Of its type: see <see cref="MessageNameAttribute"/>.</summary>
    public string Name => _stored.Name;

    /// <summary>The cluster's date when the event was emitted.</summary>
    public DateTimeOffset Date => DateTimeOffset.FromUnixTimeMilliseconds(_stored.DateMs);

    /// <summary>The event as UTF-8. Optional members that have their default value are left out.</summary>
    public ReadOnlyMemory<byte> Json => _stored.Json;

    /// <summary>Reads the event if it is of a type.</summary>
    /// <exception cref="JsonException">It has the type's name, and does not fit the type.</exception>
    public bool Is<TEvent>([NotNullWhen(true)] out TEvent? happened)
        where TEvent : IEvent
    {
        bool isOfType = Name == (NameOf<TEvent>.Value ??= NamePrefix.OfMessage(typeof(TEvent)));
        happened = isOfType ? AnswerReader.Read(Json.Span, (JsonTypeInfo<TEvent>)_json.GetTypeInfo(typeof(TEvent))) : default;
        return isOfType && happened is not null;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Position} {Name} {Encoding.UTF8.GetString(Json.Span)}";

    private static class NameOf<TEvent>
    {
        public static string? Value { get; set; }
    }
}
