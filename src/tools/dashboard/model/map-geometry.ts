// Computes the positions of sites and links on the map.

export type MapShape = 'wide' | 'narrow'

export interface Point {
  readonly x: number
  readonly y: number
}

interface Size {
  readonly width: number
  readonly height: number
}

interface Drawing extends Size {
  readonly region: Size
  readonly area: Size
  /** Centre points, in the order of the topology's regions and areas. */
  readonly regions: readonly Point[]
  readonly areas: readonly Point[]
  /** Control points that curve a link around another site. `region` and `area` are indexes into the lists above. */
  readonly bends: readonly { readonly region: number; readonly area: number; readonly through: Point }[]
}

/** The centre and size of a site on the map. */
export interface Box extends Point, Size {
  readonly isRegion: boolean
}

export interface MapGeometry extends Size {
  readonly sites: ReadonlyMap<string, Box>
  /** Control points of curved links, keyed by `<region> <area>`. */
  readonly bends: ReadonlyMap<string, Point>
}

const wide: Drawing = {
  width: 900,
  height: 500,
  region: { width: 208, height: 118 },
  area: { width: 124, height: 62 },
  regions: [
    { x: 278, y: 138 },
    { x: 622, y: 138 },
    { x: 450, y: 322 },
  ],
  areas: [
    { x: 70, y: 138 },
    { x: 830, y: 138 },
    { x: 450, y: 460 },
  ],
  bends: [
    { region: 1, area: 0, through: { x: 330, y: -40 } },
    { region: 0, area: 1, through: { x: 570, y: -40 } },
    { region: 2, area: 0, through: { x: 180, y: 300 } },
    { region: 2, area: 1, through: { x: 720, y: 300 } },
    { region: 0, area: 2, through: { x: 270, y: 400 } },
    { region: 1, area: 2, through: { x: 630, y: 400 } },
  ],
}

const narrow: Drawing = {
  width: 360,
  height: 520,
  region: { width: 166, height: 118 },
  area: { width: 124, height: 62 },
  regions: [
    { x: 87, y: 168 },
    { x: 273, y: 168 },
    { x: 180, y: 340 },
  ],
  areas: [
    { x: 87, y: 40 },
    { x: 273, y: 40 },
    { x: 180, y: 480 },
  ],
  bends: [
    { region: 2, area: 0, through: { x: -60, y: 280 } },
    { region: 2, area: 1, through: { x: 420, y: 280 } },
    { region: 0, area: 2, through: { x: 30, y: 420 } },
    { region: 1, area: 2, through: { x: 330, y: 420 } },
  ],
}

const gap = 22
/** Vertical distance from the lowest region to the client areas. */
const belowRegions = 70

/**
 * Uses a preset for up to three regions and areas. Otherwise the wide layout puts regions on an arc, so that no box covers
 * a link between two others, with the areas in a row below. The narrow layout uses two columns, with the areas on top.
 */
function drawingOf(shape: MapShape, regionCount: number, areaCount: number): Drawing {
  const preset = { wide, narrow }[shape]
  if (regionCount <= preset.regions.length && areaCount <= preset.areas.length) return preset
  const { region, area } = preset
  const places = (count: number, at: (index: number) => Point): readonly Point[] =>
    Array.from({ length: count }, (_, index) => at(index))
  if (shape === 'narrow') {
    const abreast = (size: Size, fromY: number) => (index: number) => ({
      x: preset.width * (index % 2 === 0 ? 0.25 : 0.75),
      y: fromY + Math.floor(index / 2) * (size.height + gap) + size.height / 2,
    })
    const belowAreas = gap + Math.ceil(areaCount / 2) * (area.height + gap) + gap
    return {
      ...preset,
      height: belowAreas + Math.ceil(regionCount / 2) * (region.height + gap),
      areas: places(areaCount, abreast(area, gap)),
      regions: places(regionCount, abreast(region, belowAreas)),
      bends: [],
    }
  }
  const width = Math.max(preset.width, regionCount * (region.width + gap), areaCount * (area.width + gap))
  const middle = (regionCount - 1) / 2
  const rise = region.height / 2 + gap * (regionCount === 3 ? 3 : 1)
  const lowest = region.height / 2 + gap + rise * middle ** 2
  const areaY = lowest + region.height / 2 + belowRegions + area.height / 2
  const inRow = (size: Size, count: number, index: number): number =>
    width / 2 + (size.width + gap) * (index - (count - 1) / 2)
  return {
    ...preset,
    width,
    height: areaY + area.height / 2 + gap,
    regions: places(regionCount, (index) => ({
      x: inRow(region, regionCount, index),
      y: lowest - rise * middle ** 2 + rise * (index - middle) ** 2,
    })),
    areas: places(areaCount, (index) => ({ x: inRow(area, areaCount, index), y: areaY })),
    bends: [],
  }
}

function cropToRegions(drawing: Drawing, count: number): Drawing {
  const margin = drawing.region.height / 2 + gap
  const levels = drawing.regions.slice(0, count).map(({ y }) => y)
  const top = Math.min(...levels) - margin
  const regions = drawing.regions.map(({ x, y }) => ({ x, y: y - top }))
  return { ...drawing, regions, height: Math.max(...levels) + margin - top }
}

/** `regions` and the remote `areas` are site names in topology order. */
export function mapGeometry(shape: MapShape, regions: readonly string[], areas: readonly string[]): MapGeometry {
  const full = drawingOf(shape, regions.length, areas.length)
  const drawing = areas.length > 0 ? full : cropToRegions(full, regions.length)
  const { region, area, bends, width, height, ...places } = drawing
  const placed = (names: readonly string[], at: readonly Point[], size: Size): readonly (readonly [string, Box])[] =>
    at.flatMap((point, index) => {
      const name = names[index]
      return name === undefined ? [] : [[name, { ...point, ...size, isRegion: size === region }]]
    })
  return {
    width,
    height,
    sites: new Map([...placed(regions, places.regions, region), ...placed(areas, places.areas, area)]),
    bends: new Map(bends.map((each) => [`${regions[each.region]} ${areas[each.area]}`, each.through])),
  }
}

/** Each direction of a link is shifted this far to its right, so that the two do not overlap. */
const laneOffset = 4

function normal(from: Point, to: Point): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const length = Math.hypot(dx, dy) || 1
  return { x: (-dy / length) * laneOffset, y: (dx / length) * laneOffset }
}

export interface LinkLine {
  /** SVG path data for one direction. */
  readonly path: string
  readonly middle: Point
  readonly ends: readonly [Box, Box]
}

/** Null if the map has no such site. */
export function linkLine(geometry: MapGeometry, from: string, to: string): LinkLine | null {
  const [start, end] = [geometry.sites.get(from), geometry.sites.get(to)]
  if (start === undefined || end === undefined) return null
  const ends = [start, end] as const
  const shift = normal(start, end)
  const at = (point: Point): Point => ({ x: point.x + shift.x, y: point.y + shift.y })
  const bend = geometry.bends.get(`${from} ${to}`) ?? geometry.bends.get(`${to} ${from}`)
  const [a, b] = [at(start), at(end)]
  if (bend === undefined) return { path: `M${a.x} ${a.y}L${b.x} ${b.y}`, middle: markerPoint(geometry, ends, a), ends }
  const c = at(bend)
  const middle = { x: a.x / 4 + c.x / 2 + b.x / 4, y: a.y / 4 + c.y / 2 + b.y / 4 }
  return { path: `M${a.x} ${a.y}Q${c.x} ${c.y} ${b.x} ${b.y}`, middle, ends }
}

/** Returns the midpoint of a straight link's visible part, or the nearest point on the link that no site covers. */
function markerPoint({ sites }: MapGeometry, [from, to]: LinkLine['ends'], start: Point): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const fractionInside = (box: Size): number => Math.min(box.width / Math.abs(dx), box.height / Math.abs(dy)) / 2
  const halfway = (fractionInside(from) + 1 - fractionInside(to)) / 2
  const middle = { x: Math.round(start.x + dx * halfway), y: Math.round(start.y + dy * halfway) }
  const isHidden = ({ x, y }: Point): boolean =>
    [...sites.values()].some((box) => Math.abs(x - box.x) < box.width / 2 && Math.abs(y - box.y) < box.height / 2)
  const others = Array.from(
    { length: 40 },
    (_, index) => (index % 2 === 0 ? 1 : -1) * Math.ceil((index + 1) / 2) * 0.02,
  )
  const beside = others.map((fraction) => ({ x: middle.x + dx * fraction, y: middle.y + dy * fraction }))
  return [middle, ...beside].find((each) => !isHidden(each)) ?? middle
}
