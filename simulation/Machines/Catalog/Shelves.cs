using System.Collections.Immutable;

namespace DEngine.Simulation.Machines.Catalog;

/// <summary>Names a member of <see cref="Shelves"/>.</summary>
internal enum ShelfName
{
    Shown,
    Stored,
    Featured,
    Arrivals,
    Named,
}

internal enum ShelfAction
{
    /// <summary>Adds an item. A queue adds it at its end, and a dictionary replaces the item with the same key.</summary>
    Insert,

    /// <summary>Removes an item, if there is any. A queue removes its first one.</summary>
    Remove,
    Clear,

    /// <summary>Exchanges the two lists, whichever shelf is named.</summary>
    Swap,
}

/// <summary>One change to a shelf.</summary>
/// <param name="Action">What to do.</param>
/// <param name="Shelf">The shelf to change.</param>
/// <param name="Place">Selects the key, or the position modulo the number of possible positions.</param>
/// <param name="Seed">The number from which an <see cref="ExhibitGenerator"/> computes the item to insert.</param>
/// <param name="Flaw">The flaw of that item.</param>
/// <param name="Item">The same item if it travels in the command, or null if the handler computes it.</param>
/// <param name="Padding">If positive, the item is instead a label with a text of this length.</param>
internal sealed record ShelfChange(
    ShelfAction Action, ShelfName Shelf, int Place, int Seed = 0, ExhibitFlaw Flaw = ExhibitFlaw.None, Exhibit? Item = null, int Padding = 0)
{
    public Exhibit? ComputeItem() => Padding > 0 ? new Exhibit.Label(new string('x', Padding), 'a') : new ExhibitGenerator(Seed).Next(Flaw);
}

/// <summary>The collections of the <see cref="CatalogService"/>. A change shares everything else with the previous state.</summary>
internal sealed record Shelves(
    ImmutableList<Exhibit?> Shown, ImmutableList<Exhibit?> Stored, ImmutableArray<Exhibit?> Featured, ImmutableQueue<Exhibit?> Arrivals,
    ImmutableSortedDictionary<string, Exhibit?> Named)
{
    public Shelves With(ShelfChange change) => change switch
    {
        { Action: ShelfAction.Swap } => this with { Shown = Stored, Stored = Shown },
        { Shelf: ShelfName.Shown } => this with { Shown = (ImmutableList<Exhibit?>)Changed(Shown, change) },
        { Shelf: ShelfName.Stored } => this with { Stored = (ImmutableList<Exhibit?>)Changed(Stored, change) },
        { Shelf: ShelfName.Featured } => this with { Featured = (ImmutableArray<Exhibit?>)Changed(Featured, change) },
        { Shelf: ShelfName.Arrivals, Action: ShelfAction.Insert } => this with { Arrivals = Arrivals.Enqueue(ItemOf(change)) },
        { Shelf: ShelfName.Arrivals } => this with { Arrivals = change.Action == ShelfAction.Clear || Arrivals.IsEmpty ? [] : Arrivals.Dequeue() },
        { Action: ShelfAction.Insert } => this with { Named = Named.Remove(KeyOf(change)).Add(KeyOf(change), ItemOf(change)) },
        _ => this with { Named = change.Action == ShelfAction.Clear ? Named.Clear() : Named.Remove(KeyOf(change)) },
    };

    private static string KeyOf(ShelfChange change) => ExhibitGenerator.KeyOf(change.Place);

    private static Exhibit? ItemOf(ShelfChange change) => change.Item ?? change.ComputeItem();

    private static IImmutableList<Exhibit?> Changed(IImmutableList<Exhibit?> items, ShelfChange change) =>
        change.Action == ShelfAction.Insert ? items.Insert(change.Place % (items.Count + 1), ItemOf(change))
        : change.Action == ShelfAction.Clear || items.Count == 0 ? items.Clear()
        : items.RemoveAt(change.Place % items.Count);
}
