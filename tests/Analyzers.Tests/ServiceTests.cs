using System.Globalization;
using Microsoft.CodeAnalysis;
using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

public sealed class ServiceTests
{
    [Fact]
    public Task The_handlers_of_commands_and_timers_are_checked_and_those_of_queries_are_not() => AssertMarkedAsync(Service("""
        long started = DateTime.UtcNow.Ticks;
        AddCommand<Buy, long>(Handle).Expose();
        AddCommand((int sold, Return command, ApplyContext context) => (sold, DateTime.UtcNow.Ticks)); // DENGINE004
        AddCommand<Swap, long>((sold, swap, context) => Prices.Swap(sold));
        AddTimer<Expire>(Prices.Expire);
        AddTimer<string>(Local);
        AddCall<Charge, long>((sold, charge, result, context) => DateTime.UtcNow.Year); // DENGINE004
        AddQuery<Count, long>(Handle);
        AddQuery<Age, long>((sold, age) => DateTime.UtcNow.Ticks - started);
        static int Local(int sold, string key, ApplyContext context) => Environment.ProcessId; // DENGINE008
        """, """
        (int, long) Handle(int sold, Buy buy, ApplyContext context) => (sold, Guid.NewGuid().ToByteArray()[0]); // DENGINE005
        long Handle(int sold, Count count) => DateTime.UtcNow.Ticks + State;
        protected override int OnVersionRaised(int sold, int previousVersion, ApplyContext context) => DateTime.Now.Year; // DENGINE004
        static class Prices
        {
            public static (int, long) Swap(int sold) => (sold, Random.Shared.Next()); // DENGINE005
            public static int Expire(int sold, Expire expire, ApplyContext context) => File.ReadAllText("sold").Length; // DENGINE008
        }
        """));

    [Fact]
    public Task Using_the_members_of_ApplyContext_gives_no_warning() => AssertMarkedAsync(Service("""
        AddCommand<Buy, long>((sold, buy, context) =>
        {
            context.Schedule($"{context.NewGuid()} {context.UtcNow} {sold / 2.0}", TimeSpan.FromSeconds(context.NextRandom(60)), new Expire());
            context.Emit(new Sold());
            return (sold + 1, context.UtcNow.Ticks);
        });
        """));

    [Fact]
    public Task A_handler_must_not_read_the_published_state_or_a_changing_field() => AssertMarkedAsync(Service("""
        _limit = 5;
        AddCommand<Buy, long>((sold, buy, context) => (State + 1, 0)); // DENGINE009
        AddCommand<Return, long>((sold, command, context) => (sold, ++_returns)); // DENGINE009
        AddCommand<Swap, long>((sold, swap, context) => (sold, _limit));
        """, "long _returns, _limit;"));

    [Fact]
    public Task The_hook_of_a_state_machine_with_its_own_encoding_is_checked() => AssertMarkedAsync($$"""
        class Counter : IVersionedStateMachine
        {
            long _count;
            public int Version => 2;
            public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => context.Emit($"{_count}");
            public void OnVersionRaised(int previousVersion, in ApplyContext context) => _count = DateTime.UtcNow.Ticks; // DENGINE004
            {{OtherMembers}}
        }
        """);

    [Theory]
    [InlineData("sold = DateTime.UtcNow.Year", "context.UtcNow")]
    [InlineData("sold = Guid.NewGuid().Version", "context.NewGuid()")]
    [InlineData("sold = Random.Shared.Next()", "context.NextRandom()")]
    [InlineData("System.Threading.Tasks.Task.Delay(1000).Wait()", "context.Schedule")]
    [InlineData("new Timer(_ => { }, null, 1000, 0)", "context.Schedule")]
    [InlineData("File.Delete(\"ticket\")", "context.Emit")]
    [InlineData("Bank.SendAsync(buy)", "event handler")]
    public async Task A_warning_names_the_handler_and_the_right_call(string mistake, string advice)
    {
        string source =
            Service($"AddCommand<Buy, long>((sold, buy, context) => {{ {mistake}; return (sold, 0); }});", "public IServiceClient Bank { get; init; }");
        string message = Assert.Single(await Compile(source).AnalyzeAsync()).GetMessage(CultureInfo.InvariantCulture);

        Assert.Contains("Every node runs Shop's handler of Buy.", message, StringComparison.Ordinal);
        Assert.Contains(advice, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("(int, long) Handle(int sold, Buy buy, ApplyContext context) => (sold, 0);", "AddCommand<Buy, long>(Handle)")]
    [InlineData("static int Handle(int sold, Expire expire, ApplyContext context) => sold;", "AddTimer<Expire>(Handle)")]
    [InlineData("int Handle(int sold, Charge charge, CallResult<long> result, ApplyContext context) => sold;", "AddCall<Charge, long>(Handle)")]
    [InlineData("long Handle(int sold, Count count) => sold;", "AddQuery<Count, long>(Handle)")]
    public async Task A_handler_that_is_never_added_warns_with_the_missing_line(string handler, string line)
    {
        string source = Service("AddCommand<Swap, long>(Handle);", $$"""
            {{handler}}
            (int, long) Handle(int sold, Swap swap, ApplyContext context) => (Helper(sold, "a", context), 0);
            int Helper(int sold, string key, ApplyContext context) => sold;
            """);
        Diagnostic warning = Assert.Single(await Compile(source).AnalyzeAsync());

        Assert.Equal(("DENGINE011", DiagnosticSeverity.Warning), (warning.Id, warning.Severity));
        Assert.Contains(line, warning.GetMessage(CultureInfo.InvariantCulture), StringComparison.Ordinal);
    }

    private static string Service(string constructor, string members = "") => $$"""
        record Buy : ICommand<long>;
        record Return : ICommand<long>;
        record Swap : ICommand<long>;
        record Expire;
        record Charge : ICall<long>;
        record Count : IQuery<long>;
        record Age : IQuery<long>;
        record Sold : IEvent;

        class Shop : ReplicatedService<int>
        {
            public Shop() : base(0)
            {
                {{constructor}}
            }

            {{members}}
        }
        """;
}
