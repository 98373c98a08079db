using System.Globalization;
using Microsoft.CodeAnalysis;
using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

public sealed class ReachTests
{
    [Fact]
    public Task All_code_that_Apply_runs_is_checked() => AssertMarkedAsync(Machine("""
        Use(Method<int>() + Property + new Receipt { Setter = 1 }[0] + (new Receipt() + 1));
        Use(order.Tags.Select(tag => DateTime.Now)); // DENGINE004
        Use(order.Tags.Select(Group));
        Use(Local());
        Use($"{new Receipt()}");
        Use(new[] { new Receipt() }.Order());
        Use(Started.Ticks + Handlers["a"]().Ticks);
        long Local() => DateTime.Now.Ticks; // DENGINE004
        long NeverCalled() => DateTime.Now.Ticks;
        """, """
        static long Method<T>() => Method<T>() + DateTime.Now.Ticks; // DENGINE004
        long Property => DateTime.Now.Ticks; // DENGINE004
        static DateTime Group(string tag) => DateTime.Now; // DENGINE004
        static readonly DateTime Started = DateTime.Now; // DENGINE004
        static readonly Dictionary<string, Func<DateTime>> Handlers = [];
        static Shop() => Handlers.Add("a", () => DateTime.Now); // DENGINE004
        public DateTime OnlyForReaders() => DateTime.Now;
        class Paper
        {
            public long Made;
            public Paper() => Made = DateTime.Now.Ticks; // DENGINE004
        }
        class Receipt : Paper, IComparable<Receipt>
        {
            public DateTime Printed { get; } = DateTime.Now; // DENGINE004
            public int Setter { set => Made = DateTime.Now.Ticks; } // DENGINE004
            public long this[int i] { get { return DateTime.Now.Ticks; } } // DENGINE004
            public static long operator +(Receipt receipt, int i) => DateTime.Now.Ticks; // DENGINE004
            public override string ToString() => $"{DateTime.Now}"; // DENGINE004
            public int CompareTo(Receipt other) => DateTime.Now.Second; // DENGINE004
        }
        """));

    [Fact]
    public Task Overrides_and_implementations_are_checked_if_the_receiver_can_have_them() => AssertMarkedAsync(Machine("""
        Use(Ticket());
        Use(((IRule<int>)order.Tags.Cast<object>().First()).Judge());
        Use(reply[0].ToString());
        Use(((Cheap)reply[0]).Price());
        """, "protected virtual object Ticket() => 1;") + """

        class RandomShop() : Shop(null)
        {
            protected override object Ticket() => Guid.NewGuid(); // DENGINE005
        }
        interface IRule<T> { T Judge(); }
        class Explicit : IRule<int> { int IRule<int>.Judge() => Random.Shared.Next(); } // DENGINE005
        abstract class Rule : IRule<int> { public abstract int Judge(); }
        class Derived : Rule { public override int Judge() => Random.Shared.Next(); } // DENGINE005
        class Unrelated { public override string ToString() => Guid.NewGuid().ToString(); }
        abstract class Tariff { public abstract int Price(); }
        class Cheap : Tariff { public override int Price() => 1; }
        class Lottery : Tariff { public override int Price() => Random.Shared.Next(); }
        """);

    [Fact]
    public Task A_command_may_initialize_its_own_id_and_date() => AssertMarkedAsync("""
        record Buy { public Guid Id { get; init; } = Guid.NewGuid(); public DateTime At { get; } = DateTime.UtcNow; }
        record Ticket { public Guid Id { get; init; } = Guid.NewGuid(); public DateTime At { get; init; } }
        class Shop() : JsonStateMachine<int, Buy, Ticket>(0)
        {
            protected override (int, Ticket) Apply(int state, Buy buy, ApplyContext context) => (state, new Ticket { Id = buy.Id, At = buy.At });
        }
        """);

    [Fact]
    public Task A_state_machine_with_its_own_encoding_is_checked_and_its_fields_are_its_state() => AssertMarkedAsync($$"""
        class Counter : IVersionedStateMachine
        {
            long _count;
            public int Version => 1;

            void IStateMachine.Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
            {
                context.Emit($"{++_count}");
                _count = DateTime.UtcNow.Ticks; // DENGINE004
                context.Emit($"{_count / 2.0}"); // DENGINE007
            }

            {{OtherMembers}}
        }
        """);

    [Fact]
    public Task The_hooks_of_a_state_machine_from_another_project_are_checked() => AssertMarkedAsync(
        """
        class RandomShop : Shop
        {
            protected override string Ticket => Guid.NewGuid().ToString(); // DENGINE005
            public override string ToString() => Guid.NewGuid().ToString();
        }
        """,
        Library("""
        public class Shop() : JsonStateMachine<int, int, string>(0, version: 1)
        {
            protected override (int, string) Apply(int state, int command, ApplyContext context) => (state, Ticket);
            protected virtual string Ticket => "1";
        }
        """));

    [Fact]
    public Task A_project_without_a_state_machine_gets_no_warning() =>
        AssertMarkedAsync("class Form { public DateTime Apply(ApplyContext context) => DateTime.Now; }");

    [Fact]
    public Task A_warning_can_be_suppressed_at_its_line() => AssertMarkedAsync(Machine("""

        #pragma warning disable DENGINE004
        Use(DateTime.Now);
        #pragma warning restore DENGINE004
        Use(DateTime.Now); // DENGINE004
        """));

    [Fact]
    public async Task A_warning_names_the_shortest_call_path_and_the_fix()
    {
        string members = "object Detour() => Confirm(); object Confirm() => Expiry; static DateTime Expiry => DateTime.UtcNow;";
        Diagnostic warning = Assert.Single(await Compile(Machine("Use(Detour()); Use(Confirm());", members)).AnalyzeAsync());

        Assert.Equal(DiagnosticSeverity.Warning, warning.Severity);
        Assert.Equal(
            "DateTime.UtcNow reads the local clock, which differs between nodes. Shop.Apply reaches it through Shop.Confirm > Shop.Expiry. "
            + "Use context.UtcNow for the date, context.Time for durations, and context.Schedule for a deadline.",
            warning.GetMessage(CultureInfo.InvariantCulture));
    }

    [Fact]
    public async Task A_helper_with_very_many_call_paths_gets_one_warning_with_a_shortened_path()
    {
        const int Depth = 1000;
        string members = string.Concat(Enumerable.Range(0, Depth).Select(step => $"long M{step}() => M{step + 1}() + M{step + 1}();\n"));
        Diagnostic warning = Assert.Single(await Compile(Machine("Use(M0());", members + $"long M{Depth}() => DateTime.Now.Ticks;")).AnalyzeAsync());

        Assert.Contains("Shop.M3 > ... > Shop.M998 > Shop.M999 > Shop.M1000.", warning.GetMessage(CultureInfo.InvariantCulture), StringComparison.Ordinal);
    }
}
