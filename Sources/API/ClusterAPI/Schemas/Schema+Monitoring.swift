extension MetricsPage: Described { public static var schema: Schema { .text() } }
