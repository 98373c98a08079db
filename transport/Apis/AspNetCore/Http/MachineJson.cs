using System.Runtime.InteropServices;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>Writes the parts of the responses that describe a state machine's internals. See Routes/README.md.</summary>
internal static class MachineJson
{
    /// <summary>
    /// The delay after which a timer is reported as overdue. An expired timer fires within the time of an election, so after this long something is blocking
    /// it.
    /// </summary>
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(5);

    public static void WriteTimers(Utf8JsonWriter json, StateMachineDetails details)
    {
        json.WriteNumber("timer_count"u8, details.TimerCount);
        WriteList(json, "timers", details.Timers, static (json, timer) =>
        {
            json.WriteString("key"u8, timer.Key);
            json.WriteNumber("left_ms"u8, (long)timer.TimeLeft.TotalMilliseconds);
            if (timer.Date is { } date) json.WriteString("date"u8, date.UtcDateTime);
            json.WriteBoolean("is_overdue"u8, timer.TimeLeft < -OverdueAfter);
            WriteIfAny(json, "message"u8, timer.Message);
            ExcerptJson.Write(json, "command", timer.Command);
        });
    }

    public static void WriteFailed(Utf8JsonWriter json, StateMachineDetails details)
    {
        json.WriteNumber("failed_count"u8, details.FailedCount);
        json.WriteNumber("dropped_timers"u8, details.DroppedTimers);
        WriteList(json, "failed", details.Failed, static (json, failed) =>
        {
            json.WriteNumber("index"u8, failed.Index);
            json.WriteString("date"u8, failed.Date.UtcDateTime);
            json.WriteString("kind"u8, NameOf(failed.Outcome is null ? StateMachineCommandKind.Timer : StateMachineCommandKind.CallResult));
            json.WriteString("key"u8, failed.Key);
            WriteIfAny(json, "message"u8, failed.Message);
            ExcerptJson.Write(json, "command", failed.Command);
            if (failed.Outcome is { } outcome) json.WriteString("outcome"u8, NameOf(outcome));

            // A failure reason is always written as text, even if it is valid JSON.
            if (failed.Outcome == CallOutcome.Failed) WriteIfAny(json, "reason"u8, failed.Answer?.ToString());
            else ExcerptJson.Write(json, "answer", failed.Answer);
            json.WriteString("error"u8, failed.Error);
        });
    }

    public static void WriteEvents(Utf8JsonWriter json, StoredEventRange events)
    {
        json.WriteStartObject("events"u8);
        json.WriteNumber("count"u8, events.Count);
        WriteIfAny(json, "oldest"u8, events.Oldest?.ToString());
        WriteIfAny(json, "newest"u8, events.Newest?.ToString());
        json.WriteNumber("bytes"u8, events.Bytes);
        json.WriteNumber("bytes_max"u8, events.BytesMax);
        json.WriteEndObject();
    }

    /// <summary>Writes the lists of handlers and calls, whose failures only the leader knows.</summary>
    /// <param name="json">A writer that is positioned inside an object.</param>
    /// <param name="details">This node's details, which are used if the leader's lists are not available.</param>
    /// <param name="leaderLists">The output of this method on the leader, or null if it is not available.</param>
    public static void WriteHandlers(Utf8JsonWriter json, StateMachineDetails details, JsonElement? leaderLists)
    {
        Write("handlers", details.Handlers, WriteEventHandler);
        Write("call_handlers", details.CallHandlers, WriteCallHandler);
        Write("calls", details.Calls, WriteCall);

        void Write<T>(string name, IReadOnlyList<T> own, Action<Utf8JsonWriter, T> writeFields)
        {
            if (leaderLists?.GetProperty(name) is { } list)
            {
                json.WritePropertyName(name);
                json.WriteRawValue(JsonMarshal.GetRawUtf8Value(list), skipInputValidation: true);
            }
            else
            {
                WriteList(json, name, own, writeFields);
            }
        }
    }

    public static void WriteCommand(Utf8JsonWriter json, StateMachineCommand command)
    {
        json.WriteStartObject();
        json.WriteNumber("index"u8, command.Index);
        if (command.Date is { } date) json.WriteString("date"u8, date.UtcDateTime);
        json.WriteString("kind"u8, NameOf(command.Kind));
        WriteIfAny(json, "caller"u8, command.Caller);
        WriteIfAny(json, "message"u8, command.Message);
        WriteIfAny(json, "key"u8, command.Key);
        ExcerptJson.Write(json, "command", command.Command);
        json.WriteString("outcome"u8, NameOf(command.Outcome));
        ExcerptJson.Write(json, "reply", command.Reply);
        WriteIfAny(json, "failure"u8, command.Failure);
        json.WriteEndObject();
    }

    public static void WriteList<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> writeFields)
    {
        json.WriteStartArray(name);
        foreach (T item in items)
        {
            json.WriteStartObject();
            writeFields(json, item);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    public static void WriteIfAny(Utf8JsonWriter json, ReadOnlySpan<byte> name, string? text)
    {
        if (text is not null) json.WriteString(name, text);
    }

    private static void WriteEventHandler(Utf8JsonWriter json, EventHandlerProgress handler)
    {
        json.WriteString("name"u8, handler.Name);
        json.WriteNumber("pending"u8, handler.Pending);
        json.WriteBoolean("is_registered"u8, handler.IsRegistered);
        json.WriteBoolean("is_blocking"u8, handler.IsBlocking);
        WriteIfAny(json, "position"u8, handler.Position?.ToString());
        ExcerptJson.Write(json, "event", handler.Event);
        json.WriteBoolean("is_stuck"u8, handler.IsStuck);
        json.WriteNumber("failures"u8, handler.Failures);
        WriteIfAny(json, "last_failure"u8, handler.LastFailure);
    }

    private static void WriteCallHandler(Utf8JsonWriter json, CallHandlerProgress handler)
    {
        json.WriteString("message"u8, handler.Message);
        json.WriteNumber("pending"u8, handler.Pending);
        json.WriteBoolean("is_registered"u8, handler.IsRegistered);
        WriteIfAny(json, "problem"u8, handler.Problem);
    }

    private static void WriteCall(Utf8JsonWriter json, StateMachineCall call)
    {
        json.WriteString("key"u8, call.Key);
        json.WriteString("message"u8, call.Message);
        ExcerptJson.Write(json, "request", call.Request);
        json.WriteNumber("age_ms"u8, (long)call.Age.TotalMilliseconds);
        json.WriteNumber("failures"u8, call.Failures);
        WriteIfAny(json, "last_failure"u8, call.LastFailure);
        if (call.HasOutcome) json.WriteBoolean("has_outcome"u8, true);
    }

    private static string NameOf<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());
}
