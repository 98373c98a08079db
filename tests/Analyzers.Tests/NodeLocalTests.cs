using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

public sealed class NodeLocalTests
{
    [Fact]
    public Task Clocks_warn() => AssertMarkedAsync(Machine("""
        Use(DateTime.UtcNow); // DENGINE004
        Use($"{DateTime.Today:yyyyMMdd}-{context.Index}"); // DENGINE004
        Use(DateTimeOffset.Now.Year); // DENGINE004
        Use(TimeProvider.System.GetUtcNow()); // DENGINE004
        Use(Environment.TickCount64); // DENGINE004
        Use(Stopwatch.GetTimestamp()); // DENGINE004
        if (order.Date < DateTime.UtcNow) throw new InvalidOperationException(); // DENGINE004
        Use(context.Time + TimeSpan.FromMinutes(2));
        Use(order.Date.AddDays(1) > DateTime.UnixEpoch);
        Use(nameof(DateTime.Now));
        """));

    [Fact]
    public Task Random_numbers_and_ids_warn_unless_the_command_gives_the_seed() => AssertMarkedAsync(Machine("""
        context.Emit(Guid.NewGuid().ToString()); // DENGINE005
        Use(Guid.CreateVersion7(order.Date)); // DENGINE005
        Use(Random.Shared.Next()); // DENGINE005
        Use(new Random().Next()); // DENGINE005
        Use(order.Tags.Shuffle().ToList()); // DENGINE005
        Use(System.Security.Cryptography.RandomNumberGenerator.GetInt32(6)); // DENGINE005
        Use(_seededOnce.Next()); // DENGINE005
        Use(new Random(order.Count).Next());
        Use(Guid.Parse(order.Name));
        """, "private readonly Random _seededOnce = new(42);"));

    [Fact]
    public Task Files_networks_and_the_environment_warn() => AssertMarkedAsync(Machine("""
        File.AppendAllText("sales", order.Name); // DENGINE008
        Use(new FileInfo("prices").Length); // DENGINE008
        Use(new StreamReader("prices").ReadLine()); // DENGINE008
        Use(new System.Net.Http.HttpClient().GetStringAsync(order.Name).Result); // DENGINE008
        Use(Environment.GetEnvironmentVariable("TAX")); // DENGINE008
        Use(Environment.MachineName); // DENGINE008
        Use(Console.ReadLine()); // DENGINE008
        Use(order.Date.ToLocalTime()); // DENGINE008
        Use(Settings["tax"]); // DENGINE008
        Use(Settings.GetValue<int>("tax")); // DENGINE008
        _ = Store.PutAsync("sold", order.Name); // DENGINE008
        Use(Store.GetJsonAsync<int>("tax").Result); // DENGINE008
        Use(new StreamReader(new MemoryStream()).ReadLine());
        Use(Path.GetExtension(order.Name) + Environment.NewLine);
        """, "public DEngineClient Store { get; init; } public IConfiguration Settings { get; init; }"));

    [Fact]
    public Task Parsing_a_date_warns_if_it_can_use_the_time_zone_of_the_node() => AssertMarkedAsync(Machine("""
        Use(DateTimeOffset.Parse(order.Name, CultureInfo.InvariantCulture)); // DENGINE008
        Use(DateTimeOffset.Parse("2026-03-01")); // DENGINE008
        Use(DateTimeOffset.TryParseExact(order.Name, "yyyy-MM-dd", null, DateTimeStyles.None, out _)); // DENGINE008
        Use(DateTimeOffset.Parse((string)reply[0])); // DENGINE010
        Use(DateTime.Parse(order.Name)); // DENGINE010
        Use(DateTimeOffset.Parse(order.Name, null, DateTimeStyles.AssumeUniversal));
        Use(DateTimeOffset.Parse("2026-03-01T08:00:00+01:00") - DateTimeOffset.Parse("2026-03-01T08:00Z"));
        Use(DateTimeOffset.ParseExact(order.Name, "yyyy-MM-dd HH:mmzzz", null));
        Use(DateTime.Parse(order.Name, null, DateTimeStyles.AdjustToUniversal) - DateTime.ParseExact(order.Name, "yyyy-MM-dd", null));
        """));

    [Fact]
    public Task An_injected_interface_warns_if_its_signature_shows_a_hazard_and_is_a_suggestion_otherwise() => AssertMarkedAsync(Machine("""
        Use(World.UtcNow); // DENGINE004
        Use(World.NextId()); // DENGINE005
        Use(World.RateAsync("EUR").Result); // DENGINE008
        Use(Reloaded.CurrentValue); // DENGINE008
        Use(World.Tax(order.Price)); // DENGINE010
        _ = World.RateAsync("EUR"); // DENGINE010
        Use(Fixed.Value + Prices["tea"] + Names.Contains("a") + Names.Count() + Rule.Fee() + log.IsEnabled(LogLevel.Debug));
        Use(((IWorld)reply[0]).UtcNow);
        """, """
        public interface IWorld { DateTime UtcNow { get; } Guid NextId(); System.Threading.Tasks.Task<int> RateAsync(string of); int Tax(decimal price); }
        public interface IRule { int Fee(); }
        class Flat : IRule { public int Fee() => 1; }
        public IWorld World { get; init; }
        public IRule Rule { get; init; }
        public IReadOnlyDictionary<string, int> Prices { get; init; }
        public IImmutableSet<string> Names { get; init; }
        public Microsoft.Extensions.Options.IOptionsMonitor<string> Reloaded { get; init; }
        public Microsoft.Extensions.Options.IOptions<string> Fixed { get; init; }
        """));

    [Fact]
    public Task Node_local_values_in_logs_metrics_and_exception_messages_do_not_warn() => AssertMarkedAsync(Machine("""
        long start = Stopwatch.GetTimestamp();
        var watch = Stopwatch.StartNew();
        log.LogInformation("{Node} sold at {Time}", Environment.MachineName, Describe());
        Console.WriteLine($"{DateTime.Now} {order.Price}");
        Console.Error.WriteLine(DateTime.Now);
        Trace($"{Guid.NewGuid()}");
        watch.Stop();
        if (watch.ElapsedMilliseconds > 10) log?.LogWarning("slow");
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        Durations.Record(took.TotalSeconds);
        LastApplied = DateTime.UtcNow;
        _statistics.Count();
        if (order.Price < 0) throw new ArgumentException($"{order.Price} at {DateTime.Now}");
        DateTime loggedAndUsed = DateTime.UtcNow; // DENGINE004
        Console.WriteLine(loggedAndUsed);
        Use(loggedAndUsed);
        """, """
        static readonly System.Diagnostics.Metrics.Histogram<double> Durations = new System.Diagnostics.Metrics.Meter("shop").CreateHistogram<double>("apply");
        public DateTime LastApplied { get; private set; }
        readonly Statistics _statistics = new();
        class Statistics { public DateTime Since = DateTime.Now; public int Commands; public void Count() => Commands++; }
        static string Describe() => DateTime.Now.ToString();
        static void Trace(string text) => Console.WriteLine(text);
        """, version: 0));

    [Fact]
    public Task A_field_that_changes_warns_where_it_is_read() => AssertMarkedAsync(Machine("""
        Use(++_sold); // DENGINE009
        Use(Interlocked.Increment(ref NextId)); // DENGINE009
        Use(Limit); // DENGINE009
        Use(Prices[order.Name]); // DENGINE009
        Use(Seen.Add(order.Name)); // DENGINE009
        Use(Slots[0]); // DENGINE009
        Use(Settings.Tax); // DENGINE009
        Use(new Ticket());
        """, """
        class Ticket { static int Last; public int Number { get; } = ++Last; } // DENGINE009
        int _sold;
        static long NextId;
        static int Limit { get; set; }
        static readonly Dictionary<string, int> Prices = [];
        static readonly HashSet<string> Seen = [];
        static readonly int[] Slots = new int[1];
        static readonly Options Settings = new();
        class Options { public int Tax { get; set; } }
        static void Configure(int value) { Shop.Limit = value; Prices["tea"] = value; Slots[0]++; Settings.Tax = value; }
        """));

    [Fact]
    public Task A_field_that_each_command_sets_before_reading_warns_only_if_its_value_does() => AssertMarkedAsync(Machine("""
        _time = context.Time;
        _dice = new Random(order.Count);
        _date = DateTime.UtcNow; // DENGINE004
        Use(Describe());
        _previous = order.Count;
        """, """
        int _previous;
        int Previous => _previous; // DENGINE009
        TimeSpan _time;
        Random _dice;
        DateTime _date;
        object Describe() => (_time, _dice.Next(), _date, Previous);
        """));

    [Fact]
    public Task Tables_caches_buffers_and_counters_do_not_warn() => AssertMarkedAsync(Machine("""
        Use(NeverAssigned + Capacity + Prices[order.Name] + Names.Add("b").Count);
        Use(Lazy ??= [1, 2]);
        Use(Lengths.GetOrAdd(order.Name, name => name.Length));
        _scratch.Clear();
        _scratch.Add(order.Count);
        Use(_scratch.Sum());
        Applied++;
        Interlocked.Increment(ref Applied);
        """, """
        static int NeverAssigned = 5;
        static readonly Dictionary<string, int> Prices = new() { ["tea"] = 2 };
        static Shop() { Prices.Add("coffee", 3); Offer("milk"); }
        static void Offer(string name) => Prices[name] = 1;
        public int Capacity { get; init; }
        public static Shop Create() => new(null) { Capacity = 9 };
        static readonly ImmutableList<string> Names = ["a"];
        static int[] Lazy;
        static readonly ConcurrentDictionary<string, int> Lengths = new();
        readonly List<int> _scratch = [];
        public static long Applied;
        """));
}
