using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

/// <summary>Covers code that C# calls implicitly. Each test also has similar members that do not run.</summary>
public sealed class ImplicitCallTests
{
    [Fact]
    public Task A_getter_that_changes_its_own_field_warns() => AssertMarkedAsync(Machine("Use(Serial + Visits + Limit + Names.Length);", """
        static long Serial { get => ++field; } // DENGINE009
        int Visits => field += 1; // DENGINE009
        static int Limit { get => field; set => field = Math.Max(value, 1); } = 5;
        static string[] Names => field ??= ["a"];
        """));

    [Fact]
    public Task Copies_and_base_constructors_are_checked() =>
        AssertMarkedAsync(Machine("Use((Seat)reply[0] with { Row = 2 }); Use(new Stall()); Use(new Box());", """
        record Place { public long Seen; protected Place(Place other) => Seen = DateTime.Now.Ticks; public Place() { } } // DENGINE004
        record Seat : Place { public int Row { get; init; } public Guid Id { get; } = Guid.NewGuid(); }
        record Bench : Seat { protected Bench(Bench other) : base(other) => Seen = Random.Shared.Next(); } // DENGINE005
        record Aisle : Place { protected Aisle(Aisle other) : base(other) => Seen = Random.Shared.Next(); }
        class Room { public long Built; public Room() => Built = DateTime.Now.Ticks; public Room(long built) => Built = built; } // DENGINE004
        class Stall : Room { public Stall() { } }
        class Box() : Room(Random.Shared.Next()); // DENGINE005
        """));

    [Fact]
    public Task Deconstructions_and_patterns_are_checked() => AssertMarkedAsync(Machine("""
        var (_, (first, _)) = (1, new Assigned());
        foreach (var (left, _) in new Looped[1]) Use(left);
        Use(new Matched() is (1, _));
        Use(new Row() is [1, .. var rest]);
        var row = new Row();
        (row.Width, _) = (new Line()[^1], 2);
        """, """
        class Assigned
        {
            public void Deconstruct(out int a, out int b) => a = b = DateTime.Now.Second; // DENGINE004
            public void Deconstruct(out int a, out int b, out int c) => a = b = c = DateTime.Now.Second;
        }
        class Matched { public void Deconstruct(out int a, out int b) => a = b = DateTime.Now.Second; } // DENGINE004
        class Row
        {
            int _width;
            public int Length => DateTime.Now.Second; // DENGINE004
            public int this[int i] => DateTime.Now.Second; // DENGINE004
            public int Slice(int from, int count) => DateTime.Now.Second; // DENGINE004
            public int Width { set => _width = DateTime.Now.Second; } // DENGINE004
        }
        class Line { public int Count => 1; public int this[int i] => DateTime.Now.Second; } // DENGINE004
        """) + """

        class Looped;
        static class Parts { public static void Deconstruct(this Looped whole, out int a, out int b) => a = b = DateTime.Now.Second; } // DENGINE004
        """);

    [Fact]
    public Task Collection_expressions_are_checked() =>
        AssertMarkedAsync(Machine("Cart cart = [7]; Shelf shelf = []; Crate crate = [1]; Use((cart, shelf, crate));", """
        class Cart : List<object>
        {
            public long Made = DateTime.Now.Ticks; // DENGINE004
            public Cart() => Made = Random.Shared.Next(); // DENGINE005
            public void Add(int item) => base.Add(Guid.NewGuid()); // DENGINE005
            public void Add(string item) => base.Add(Guid.NewGuid());
        }
        class Shelf : List<object> { public void Add(int item) => base.Add(Guid.NewGuid()); }
        [System.Runtime.CompilerServices.CollectionBuilder(typeof(Crate), nameof(Pack))]
        class Crate : List<int> { public static Crate Pack(ReadOnlySpan<int> items) => new() { Capacity = DateTime.Now.Second }; } // DENGINE004
        """));

    [Fact]
    public Task Enumerators_are_checked() => AssertMarkedAsync(Machine("""
        foreach (Coin coin in new Purse()) Use(coin);
        Use(new Queried().Sum());
        int[] all = [.. new Spread()];
        """, """
        class Coin { public static explicit operator Coin(int cents) => DateTime.Now.Second > 0 ? new() : null; } // DENGINE004
        class Purse { public Cursor GetEnumerator() => default; }
        struct Cursor : IDisposable
        {
            public bool MoveNext() => DateTime.Now.Second > 0; // DENGINE004
            public int Current => DateTime.Now.Second; // DENGINE004
            void IDisposable.Dispose() => File.Delete("purse"); // DENGINE008
        }
        abstract class Numbers : System.Collections.IEnumerable
        {
            System.Collections.IEnumerator System.Collections.IEnumerable.GetEnumerator() { yield return DateTime.Now; }
        }
        class Queried : Numbers, IEnumerable<int> { IEnumerator<int> IEnumerable<int>.GetEnumerator() => new Dice(); }
        class Spread : Numbers, IEnumerable<int> { public IEnumerator<int> GetEnumerator() { yield return DateTime.Now.Second; } } // DENGINE004
        class Dice : IEnumerator<int>
        {
            public int Current => Random.Shared.Next(); // DENGINE005
            object System.Collections.IEnumerator.Current => Current;
            public bool MoveNext() => true;
            public void Reset() => File.Delete("dice");
            public void Dispose() { }
        }
        """));

    [Fact]
    public Task The_Dispose_call_of_a_using_is_checked() => AssertMarkedAsync(Machine("""
        using (new Block()) Use(1);
        using IDisposable declared = new Declared();
        using var scope = new Scope();
        using var timing = new Timing(log);
        using var logged = log.BeginScope("sale");
        """, """
        class Block : IDisposable { void IDisposable.Dispose() => File.Delete("a"); } // DENGINE008
        class Declared : IDisposable { public void Dispose() => File.Delete("a"); } // DENGINE008
        ref struct Scope { public void Dispose() => File.Delete("a"); } // DENGINE008
        class Timing(ILogger log) : IDisposable { public void Dispose() => log.LogInformation("{End}", DateTime.Now); }
        class Unused : IDisposable { public void Dispose() => File.Delete("a"); }
        """));

    [Fact]
    public Task Operators_and_conversions_are_checked() => AssertMarkedAsync(Machine("""
        Flag flag = new();
        Use(flag && flag);
        Use((flag, 1) == (flag, 1));
        Money money = new();
        money += 1;
        Use((Tax?)null ?? 0L);
        Changed += () => { };
        """, """
        event Action Changed { add => File.Delete("a"); remove { } } // DENGINE008
        class Flag
        {
            public static Flag operator &(Flag a, Flag b) => a;
            public static bool operator false(Flag a) => DateTime.Now.Second > 0; // DENGINE004
            public static bool operator true(Flag a) => DateTime.Now.Second > 0;
            public static bool operator ==(Flag a, Flag b) => DateTime.Now.Second > 0; // DENGINE004
            public static bool operator !=(Flag a, Flag b) => DateTime.Now.Second > 0;
        }
        class Money
        {
            public static implicit operator int(Money money) => DateTime.Now.Second; // DENGINE004
            public static implicit operator Money(int cents) => DateTime.Now.Second > 0 ? new() : null; // DENGINE004
        }
        struct Tax { public static implicit operator long(Tax tax) => DateTime.Now.Ticks; } // DENGINE004
        """));

    [Fact]
    public Task ToString_is_checked_where_its_text_is_used() => AssertMarkedAsync(Machine("""
        Use("for " + new Added());
        Use(string.Join(',', new List<Joined>()));
        Use(new StringBuilder().Append($"{new Appended()}"));
        Use($"{new Loan(null)}");
        string line = "for " + new Logged();
        log.LogInformation(line);
        """, """
        class Added { public override string ToString() => $"{Guid.NewGuid()}"; } // DENGINE005
        class Joined { public override string ToString() => $"{Guid.NewGuid()}"; } // DENGINE005
        class Appended : IFormattable { string IFormattable.ToString(string format, IFormatProvider culture) => $"{Guid.NewGuid()}"; } // DENGINE005
        record Loan(Term Term);
        record Term(DateTime Due) { public bool IsOver => DateTime.UtcNow > Due; } // DENGINE004
        class Logged { public override string ToString() => $"{Guid.NewGuid()}"; }
        """));
}
