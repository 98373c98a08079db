using System.Globalization;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>Prints the part of <c>machine show</c> that lists a service's pending and failed work, with the commands to run next.</summary>
internal sealed class ServiceWorkText(TextWriter output, ResponseFields response, string machine)
{
    private string MissingLeaderRemark => response.Is("handlers_are_from_leader") ? "" : " (only the leader knows their failures, and it did not respond)";

    public void Print(ResponseFields events)
    {
        PrintTimers();
        PrintCalls();
        string range = events.Number("count") == 0 ? "none" : $"{events.Number("count")}, from {events.Text("oldest")} to {events.Text("newest")}";
        output.WriteLine($"events: {range}; {events.Number("bytes")} of {events.Number("bytes_max")} bytes");
        ResponseFields[] handlers = response.List("handlers");
        output.WriteLine(handlers.Length == 0 ? "handlers: none" : $"handlers{MissingLeaderRemark}:");
        foreach (ResponseFields handler in handlers) PrintHandler(handler);
        PrintFailed();
    }

    private static string Span(long milliseconds)
    {
        long seconds = milliseconds / 1000;
        return seconds switch
        {
            < 60 => string.Create(CultureInfo.InvariantCulture, $"{milliseconds / 1000.0:0.0}s"),
            < 3600 => $"{seconds / 60}m {seconds % 60}s",
            < 86_400 => $"{seconds / 3600}h {seconds / 60 % 60}m",
            _ => $"{seconds / 86_400}d {seconds / 3600 % 24}h",
        };
    }

    private static string Listed(long count, ResponseFields[] rows, string which) =>
        count > rows.Length ? $"; showing the {which} {rows.Length} (use --timers COUNT for more)" : "";

    private static string MessageOf(ResponseFields row, string json) => $"{row.Text("message")} {row.Excerpt(json)}".TrimStart();

    private void PrintTimers()
    {
        (long count, ResponseFields[] timers) = (response.Number("timer_count"), response.List("timers"));
        output.WriteLine(count == 0 ? "timers: none" : $"timers: {count} pending{Listed(count, timers, "first")}");
        foreach (ResponseFields timer in timers)
        {
            long left = timer.Number("left_ms");
            string when = (left < 0 ? $"overdue by {Span(-left)}" : $"in {Span(left)}") + (timer.Date("date") is { } date ? $", at {date}" : "");
            output.WriteLine($"  {timer.Text("key")}  {when}  {MessageOf(timer, "command")}");
        }

        if (timers.Any(timer => timer.Is("is_overdue")))
            output.WriteLine("  timers are overdue. They do not fire while there is no leader, the service is halted, the leader has handlers.hold set, "
                + "a disk is full, or event handlers are far behind");
    }

    private void PrintCalls()
    {
        (ResponseFields[] handlers, ResponseFields[] calls) = (response.List("call_handlers"), response.List("calls"));
        if (handlers.Length == 0) return;
        long count = handlers.Sum(handler => handler.Number("pending"));
        output.WriteLine(count == 0 ? "calls: none" : $"calls{MissingLeaderRemark}: {count} pending{Listed(count, calls, "oldest")}");
        foreach (ResponseFields call in calls)
        {
            output.WriteLine($"  {call.Text("key")}  for {Span(call.Number("age_ms"))}  {MessageOf(call, "request")}");
            if (call.Text("last_failure") is not { } failure) continue;
            output.WriteLine(call.Is("has_outcome")
                ? $"    the call has completed, and its outcome is waiting to be written to the log. Do not give it up: {failure}"
                : $"    attempt {call.Number("failures")} failed: {failure}");
        }

        if (calls.Where(call => call.Number("failures") > 0 && !call.Is("has_outcome")).Select(call => call.RawText("key")).FirstOrDefault() is { } failing)
        {
            output.WriteLine("  an external call is retried until it has an outcome or its GiveUpAfter expires. "
                + "Fix the cause, or end the call with an unknown outcome (it may have taken effect):");
            output.WriteLine($"    dengine machine give-up {machine} {(failing.StartsWith('-') ? "-- " : "")}{ScreenText.Quote(failing)}");
        }

        output.WriteLine("call handlers:");
        foreach (ResponseFields handler in handlers)
        {
            output.WriteLine($"  {handler.Text("message")}: {handler.Number("pending")} pending");
            if (handler.Text("problem") is { } problem) output.WriteLine($"    stuck: {problem}");
            else if (!handler.Is("is_registered")) output.WriteLine("    the application has not registered this handler, so these calls remain pending");
        }
    }

    private void PrintFailed()
    {
        if (response.FindNumber("dropped_timers") is > 0 and var dropped)
            output.WriteLine($"dropped: {dropped} failed timers so far, because the limit on retained failures was reached");
        if (response.FindNumber("failed_count") is not (> 0 and var count)) return;
        ResponseFields[] failed = response.List("failed");
        output.WriteLine($"failed: {count} kept{Listed(count, failed, "oldest")}");
        foreach (ResponseFields row in failed)
        {
            (string kind, string outcome) = row.Text("outcome") is { } ended
                ? ("result of call", $"  {ended} {row.Excerpt("answer") ?? row.Text("reason")}".TrimEnd())
                : ("timer", "");
            output.WriteLine(
                $"  {row.Number("index")}  {row.Date("date")}  ({kind} {row.Text("key")})  {MessageOf(row, "command")}{outcome}  -> {row.Text("error")}");
        }

        output.WriteLine("  search the node logs for an index to find its exception. If the code has a bug, fix it in a new version of the service, "
            + "and keep the old behavior for older versions (context.Version), or the service halts on updated nodes. Update every node, and then:");
        output.WriteLine($"    dengine machine raise {machine}");
        output.WriteLine($"    dengine machine retry {machine} --all");
        output.WriteLine("  if the code needs no change, only retry. To discard a command that must never run:");
        output.WriteLine($"    dengine machine drop {machine} INDEX");
    }

    private void PrintHandler(ResponseFields handler)
    {
        (string? name, string? position) = (handler.Text("name"), handler.Text("position"));
        output.WriteLine(
            $"  {name}: {(position is null ? "no event pending" : $"{handler.Number("pending")} pending, at event {position} {handler.Excerpt("event")}")}");
        if (handler.Is("is_blocking")) output.WriteLine("    its pending events have reached the limit, so commands are rejected");
        if (handler.Text("last_failure") is { } failure) output.WriteLine($"    attempt {handler.Number("failures")} failed: {failure}");
        if (!handler.Is("is_registered"))
        {
            output.WriteLine("    the application has not registered this handler, and its events are retained. Register it again, or discard them:");
            output.WriteLine($"      dengine machine remove-handler {machine} {name}");
        }
        else if (position is not null && (handler.Number("failures") > 0 || handler.Is("is_stuck") || handler.Is("is_blocking")))
        {
            string how = handler.Number("failures") > 0 ? "the event is retried until the handler succeeds"
                : handler.Is("is_stuck") ? "the handler has not returned" : "the handler has not caught up";
            output.WriteLine($"    {how}. Fix the cause, or skip this event:");
            output.WriteLine($"      dengine machine skip-event {machine} {name} {position}");
        }
    }
}
